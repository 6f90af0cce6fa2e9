package metadata

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/core/cluster/settings"
)

// FilesResource holds what each broker's config file proposes for the cluster settings, and the values that have been
// agreed. No client can name it. It is a broker resource because the previous release stores those without reading
// them, so they may be written at any feature level.
var FilesResource = ConfigResource{Type: BrokerResource, Name: "files"}

// The names in FilesResource that are not broker ids.
const (
	agreedKey    = "agreed"
	firstUserKey = "first user" // present once the files' first_user must have no effect
)

// files is the decoded content of FilesResource. Its maps are replaced, never changed.
type files struct {
	reported map[int32]reportedFile
	agreed   Agreed
}

// Agreed holds the values of the cluster settings that have one, by settings.ClusterSetting.Name.
type Agreed map[string]string

// runTimeKey is the entry of Agreed that lists, separated by spaces, the settings whose values were set at run time.
const runTimeKey = "set at run time"

func (a Agreed) wasSetAtRunTime(s *settings.ClusterSetting) bool {
	return slices.Contains(strings.Fields(a[runTimeKey]), s.Name)
}

// Complete reports whether every cluster setting has a value.
func (a Agreed) Complete() bool {
	count := len(a)
	if _, listed := a[runTimeKey]; listed {
		count--
	}
	return count >= len(settings.ClusterSettings)
}

// reportedFile holds the cluster settings in the config file of one process.
type reportedFile struct {
	Incarnation string `json:"incarnation"`
	Values      Static `json:"values"`
}

// Proposals returns the lines of a config file that concern the whole cluster. The result is never nil.
func (s Static) Proposals() Static {
	lines := Static{}
	for name, value := range s {
		if settings.OfCluster(name) != nil {
			lines[name] = value
		}
	}
	return lines
}

// FileRecord returns the record of what a broker's process has read from its config file.
func FileRecord(broker int32, incarnation UUID, file Static) ConfigRecord {
	return filesRecord(strconv.Itoa(int(broker)), reportedFile{incarnation.String(), file.Proposals()})
}

// RemoveFileRecord returns the record that forgets a broker's config file.
func RemoveFileRecord(broker int32) ConfigRecord {
	return ConfigRecord{Resource: FilesResource, Name: strconv.Itoa(int(broker))}
}

// AgreedRecord returns the record that replaces all agreed values.
func AgreedRecord(values Agreed) ConfigRecord { return filesRecord(agreedKey, values) }

// LastUserDeletedRecord returns the record that keeps a config file from creating the first user again.
func LastUserDeletedRecord() ConfigRecord { return filesRecord(firstUserKey, "deleted") }

// TakesFirstUser reports whether the cluster has no user, and has deleted none.
func (i *Image) TakesFirstUser() bool {
	_, deleted := i.Config(FilesResource)[firstUserKey]
	return len(i.users) == 0 && !deleted
}

func filesRecord(name string, value any) ConfigRecord {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err) // it holds only strings
	}
	return ConfigRecord{Resource: FilesResource, Name: name, Value: new(string(text))}
}

// replay decodes a record of FilesResource.
func (f *files) replay(rec ConfigRecord) error {
	if rec.Name == agreedKey {
		f.agreed = nil
		return decodeJSON(rec, &f.agreed)
	}
	if rec.Name == firstUserKey {
		return nil
	}
	id, err := strconv.ParseInt(rec.Name, 10, 32)
	if err != nil {
		return fmt.Errorf("replay config files: unknown entry %q: %w", rec.Name, ErrNewer)
	}
	f.reported = clone(f.reported)
	if rec.Value == nil {
		delete(f.reported, int32(id))
		return nil
	}
	file := reportedFile{Values: Static{}}
	err = decodeJSON(rec, &file)
	f.reported[int32(id)] = file
	return err
}

func decodeJSON(rec ConfigRecord, into any) error {
	if rec.Value == nil {
		return nil
	}
	if err := json.Unmarshal([]byte(*rec.Value), into); err != nil {
		return fmt.Errorf("replay config files, entry %s: %w", rec.Name, err)
	}
	return nil
}

// HasFiles reports whether any config file has been reported.
func (i *Image) HasFiles() bool { return len(i.files.reported) > 0 || len(i.files.agreed) > 0 }

// File returns the cluster settings in a broker's config file. It is nil unless its registered process has reported
// them, which one of the previous release never does.
func (i *Image) File(id int32) Static {
	b, registered := i.brokers[id]
	if f := i.files.reported[id]; registered && f.Incarnation == b.Incarnation.String() {
		return f.Values
	}
	return nil
}

// Unreported returns those of the members and of the registered brokers whose config file is not known, sorted.
func (i *Image) Unreported(members []int32) []int32 {
	ids := slices.AppendSeq(slices.Clone(members), maps.Keys(i.brokers))
	ids = slices.DeleteFunc(ids, func(id int32) bool { return i.File(id) != nil })
	slices.Sort(ids)
	return slices.Compact(ids)
}
