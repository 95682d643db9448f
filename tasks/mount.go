package tasks

import (
	"cmp"
	"fmt"
	"path"
	"strings"
	"unicode"
	"unicode/utf8"
)

// MaxMounts is the maximum length of Task.Mounts.
const MaxMounts = 32

// Mount makes a directory of the worker visible, read-only, inside a task's container image.
type Mount struct {
	Dir  string `json:"dir"`            // an absolute path on the worker
	Path string `json:"path,omitempty"` // an absolute path in the image; default: Dir
}

// Target returns the path at which the directory appears in the image: Path, or Dir if that is
// empty.
func (m Mount) Target() string { return cmp.Or(m.Path, m.Dir) }

// CheckMounts returns an error if there are too many mounts, if a path isn't absolute, or if a path
// in the image is reserved or used twice.
func CheckMounts(mounts []Mount) error {
	if len(mounts) > MaxMounts {
		return fmt.Errorf("there are %d mounts, but at most %d are allowed", len(mounts), MaxMounts)
	}

	taken := map[string]bool{}
	for _, m := range mounts {
		if !isMountPath(m.Dir) {
			return fmt.Errorf("expected an absolute path on the worker, not %.200q", m.Dir)
		}
		if !isMountPath(m.Target()) {
			return fmt.Errorf("expected an absolute path in the image, not %.200q", m.Path)
		}

		target := path.Clean(m.Target())
		if isReservedInImage(target) {
			return fmt.Errorf("a mount at %.200s would hide files that the task needs; hint: choose another path in the image", target)
		}
		if taken[target] {
			return fmt.Errorf("two mounts have the path %.200q in the image; hint: choose another for one of them", target)
		}
		taken[target] = true
	}
	return nil
}

// isReservedInImage reports whether the worker itself provides the directory at name, a clean
// absolute path in an image.
func isReservedInImage(name string) bool {
	top, below, _ := strings.Cut(name[1:], "/")
	switch top {
	case "", "proc", "sys", "task":
		return true
	case "tmp", "dev":
		return below == ""
	}
	return false
}

func isMountPath(name string) bool {
	isText := utf8.ValidString(name) && !strings.ContainsFunc(name, unicode.IsControl)
	return isText && path.IsAbs(name) && len(name) <= MaxNameBytes
}

func (t *Task) checkMounts() error {
	if len(t.Mounts) == 0 {
		return nil
	}

	if t.Image == nil {
		return bad("mounts need an image; note: without one, a task can already see its worker's directories")
	}
	if err := CheckMounts(t.Mounts); err != nil {
		return bad("mounts: %v", err)
	}
	return nil
}
