package outputfile

import (
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"strconv"
	"syscall"
)

// Owner is the user and the group of a file.
type Owner struct{ User, Group int }

// OwnerOf returns the owner of a file of the operating system.
func OwnerOf(info fs.FileInfo) Owner {
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return Owner{int(st.Uid), int(st.Gid)}
	}
	return Owner{os.Geteuid(), os.Getegid()}
}

// String names the user.
func (o Owner) String() string {
	if u, err := user.LookupId(strconv.Itoa(o.User)); err == nil {
		return fmt.Sprintf("user %s (id %d)", u.Username, o.User)
	}
	return fmt.Sprintf("user id %d", o.User)
}

// Give gives a file the user of model, and its group too if that is permitted.
func Give(f *os.File, model fs.FileInfo) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	has, want := OwnerOf(info), OwnerOf(model)
	if has == want {
		return nil
	}
	if err := f.Chown(want.User, want.Group); err != nil && has.User != want.User {
		return fmt.Errorf("it belongs to %s, and keeping that owner failed: %w; run the command as that user", want, cause(err))
	}
	return nil
}

// checkNotDiverted fails if another user may have chosen where the output goes: with a link into a directory that is not
// theirs, or with a file that waits in a directory such as /tmp. file is the entry of dir that the links lead to, or nil.
func checkNotDiverted(dir string, file fs.FileInfo, links []fs.FileInfo) error {
	parent, err := os.Stat(dir)
	if err != nil {
		return err
	}
	if file != nil && parent.Mode()&fs.ModeSticky != 0 {
		links = append(links, file)
	}
	for _, info := range links {
		if o := OwnerOf(info); o.User != 0 && o.User != os.Geteuid() && o.User != OwnerOf(parent).User {
			return fmt.Errorf("%s belongs to %s, but the directory %s does not; run the command as that user, or choose another name", info.Name(), o, dir)
		}
	}
	return nil
}
