package groups

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// settingsPage is one form for all settings, because some are valid only together.
type settingsPage struct {
	Group     string
	Fields    []settingField
	MayChange bool
}

// settingField is empty if the group has no value of its own.
type settingField struct {
	adminclient.GroupSetting
	Definition settings.Setting
	// Was is the group's own value when the page was made. It tells which fields the person has edited.
	Typed, Was string
}

// openSettings returns the settings for the group's protocol, and any others that it has a value for.
func (s section) openSettings(ctx context.Context, r *frame.Request) (*settingsPage, error) {
	p := &settingsPage{Group: r.Name("group")}
	p.MayChange = r.MayChange(acl.AlterConfigs, groupNamed(p.Group))
	all, err := adminclient.GroupSettings(ctx, r.Local(), p.Group)
	if err != nil {
		return nil, err
	}
	membership, _ := s.members(ctx, r, p.Group) // the group need not exist; then all settings are shown
	for _, setting := range all {
		f := settingField{GroupSetting: setting}
		f.Definition, _ = settings.Group(f.Key) // this node has answered, so it knows the setting
		if f.Own() {
			f.Typed, f.Was = f.Value, f.Value
		}
		forShares := strings.HasPrefix(f.Key, "share.") || settings.IsForDeadLetters(f.Key)
		if f.Own() || membership.Protocol == "" || membership.IsShare() == forShares {
			p.Fields = append(p.Fields, f)
		}
	}
	return p, nil
}

func (p *settingsPage) render(r *frame.Request, problem error) error {
	return r.Render(frame.Page{
		Template: "group-settings", Data: p, Title: "Settings", Problem: problem,
		Crumbs: []frame.Link{{Text: "Groups", URL: "groups"}, {Text: p.Group, URL: frame.Path("groups", p.Group)}},
	})
}

// fact covers the values that the form shows. Some are valid only together, so a change of any refuses the form.
func (p *settingsPage) fact() frame.Fact {
	own := map[string]string{}
	for _, f := range p.Fields {
		if f.Own() {
			own[f.Key] = f.Value
		}
	}
	return frame.Fact{Name: "settings", Value: own, Otherwise: "the group's settings have changed"}
}

func (s section) showSettings(ctx context.Context, r *frame.Request) error {
	p, err := s.openSettings(ctx, r)
	if err != nil {
		return err
	}
	return p.render(r, r.About(p.fact()))
}

func (s section) changeSettings(ctx context.Context, r *frame.Request) error {
	if err := r.Require(acl.AlterConfigs, groupNamed(r.Name("group"))); err != nil {
		return err
	}
	p, err := s.openSettings(ctx, r)
	if err != nil {
		return err
	}
	edited := p.readEdits(r)
	if err := r.About(p.fact()); err != nil {
		return p.render(r, err)
	}
	back := frame.Path("groups", p.Group, "settings")
	if len(edited) == 0 {
		return r.Redirect(back)
	}
	notice, err := p.save(ctx, r, edited)
	if err != nil {
		return p.render(r, err)
	}
	return r.Done(back, notice)
}

// readEdits returns the fields that the person has edited, and puts the edits into the page. The others keep their
// present value.
func (p *settingsPage) readEdits(r *frame.Request) (edited []settingField) {
	for i := range p.Fields {
		f := &p.Fields[i]
		if typed := r.Value(f.Key); typed != r.Value("was-"+f.Key) {
			f.Typed = typed
			edited = append(edited, *f)
		}
	}
	return edited
}

func (p *settingsPage) save(ctx context.Context, r *frame.Request, edited []settingField) (notice string, err error) {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: p.Group}
	var changes []string
	var remark string
	for _, f := range edited {
		if f.Typed == "" {
			resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: f.Key, Op: kmsg.IncrementalAlterConfigOpDelete})
			changes = append(changes, f.Key+" unset")
			continue
		}
		value, err := frame.PlainSetting(f.Key, f.Typed)
		if err != nil {
			return "", err
		}
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: f.Key, Op: kmsg.IncrementalAlterConfigOpSet, Value: &value})
		changes = append(changes, f.Key+"="+value)
		if f.Key != settings.DeadLetterTopic {
			continue
		}
		if d := describeDeadLetters(r, value); d != nil && d.Remark != "" {
			remark = " " + d.Remark
		}
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, resource)
	resp, err := req.RequestWith(ctx, r.Local())
	if err == nil {
		err = clienterror.ExplainCode(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
	}
	return fmt.Sprintf("Changed the settings of group %s: %s.%s", p.Group, strings.Join(changes, ", "), remark), err
}
