package backup

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/test/must"
)

// schedule returns one of the files that docs/operations/backup.md offers.
func schedule(t *testing.T, name string) string {
	content, err := os.ReadFile("../../../docs/operations/schedules/" + name)
	must.NoError(t, err)
	return string(content)
}

// wantCommand checks that a schedule's command is the wanted one, and takes its arguments.
func wantCommand(t *testing.T, words []string, want string) {
	t.Helper()
	cmd, args, err := NewCommand().Find(words[2:])
	must.NoError(t, err, cmd.ParseFlags(args), cmd.ValidateArgs(cmd.Flags().Args()))
	if cmd.Name() != want {
		t.Errorf("got %q, want %s", words, want)
	}
}

// The fields are those that the Pod Security Standard "restricted" requires.
func TestCronJobsAreRestrictedAndIndependent(t *testing.T) {
	documents := strings.Split(schedule(t, "cronjobs.yaml"), "---\n")
	for i, want := range []string{"create", "prune"} {
		var job map[string]any
		must.NoError(t, yaml.Unmarshal([]byte(documents[i]), &job))
		at := func(path string) (value any) {
			value = job
			for key := range strings.SplitSeq("spec.jobTemplate.spec."+path, ".") {
				if list, ok := value.([]any); ok && len(list) == 1 {
					value = list[0]
				}
				fields, _ := value.(map[string]any)
				value = fields[key]
			}
			return value
		}
		const pod, container = "template.spec.", "template.spec.containers."
		dropped, _ := at(container + "securityContext.capabilities.drop").([]any)
		if at("activeDeadlineSeconds") == nil || at(pod+"initContainers") != nil || len(dropped) != 1 || dropped[0] != "ALL" ||
			at(pod+"securityContext.runAsNonRoot") != true || at(pod+"securityContext.seccompProfile.type") != "RuntimeDefault" ||
			at(container+"securityContext.allowPrivilegeEscalation") != false {
			t.Errorf("got %v", job)
		}
		var words []string
		for _, word := range at(container + "command").([]any) {
			words = append(words, word.(string))
		}
		wantCommand(t, words, want)
	}
}

func TestUnitsPruneAfterAFailure(t *testing.T) {
	units := []string{schedule(t, "quorate-backup.service"), schedule(t, "quorate-prune.service")}
	for i, tt := range []struct{ command, lines string }{
		{"create", `(?m)^Wants=network-online.target quorate-prune.service\nAfter=network-online.target`},
		{"prune", `(?m)^After=quorate-backup.service$`},
	} {
		commands := regexp.MustCompile(`ExecStart=(.*)`).FindAllStringSubmatch(units[i], -1)
		if len(commands) != 1 || !regexp.MustCompile(tt.lines).MatchString(units[i]) {
			t.Fatalf("got %s", units[i])
		}
		wantCommand(t, strings.Fields(commands[0][1]), tt.command)
	}
}
