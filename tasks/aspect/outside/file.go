package outside

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/store/changes"
)

// maxFiles limits the files in each of a task's notes. A worker that sees so many of them has the
// submitter's disk.
const maxFiles = 8

// File is a file or directory outside the project, to which a task refers by a relative path.
type File struct {
	Name     string   `json:"name"`           // relative to the project's root, such as ../lib
	Manifest string   `json:"from,omitempty"` // the project's file that refers to it, or "" for the command
	Identity Identity `json:"id"`
}

// Identity tells whether a path leads to the same file on two hosts, as it does on a shared disk.
type Identity struct {
	// These are the same on every host that mounts the file, until it is modified.
	Inode   uint64 `json:"inode"`
	Changed int64  `json:"changed"`

	// These hold only on the file's own host, but also after an editor has replaced it.
	Host        string `json:"host"`
	Device      uint64 `json:"device"`
	ParentInode uint64 `json:"parent"`
}

// Identify returns the identity of the file at an absolute path, following links.
func Identify(file string) (Identity, error) {
	info, err := os.Stat(file)
	if err != nil {
		return Identity{}, err
	}
	parent, err := os.Stat(filepath.Dir(file))
	if err != nil {
		return Identity{}, err
	}

	stamp := changes.StampOf(info)
	host, _ := os.Hostname() // the other fields still tell hosts apart
	return Identity{
		Inode:       stamp.Inode,
		Changed:     stamp.LastChange().UnixNano(),
		Host:        host,
		Device:      stamp.Device,
		ParentInode: changes.StampOf(parent).Inode,
	}, nil
}

// IsAt reports whether an absolute path on this host leads to the file that id describes.
func (id Identity) IsAt(file string) bool {
	here, err := Identify(file)
	if err != nil || here.Inode == 0 {
		return false
	}

	isShared := here.Inode == id.Inode && here.Changed == id.Changed
	isOwn := here.Host == id.Host && here.Device == id.Device && here.ParentInode == id.ParentInode
	return isShared || isOwn
}

// SetDependencies records the files that the manifests of t's project refer to.
func SetDependencies(t *tasks.Task, files []File) {
	setList(t, taskmeta.OutsideDependencies, files[:min(len(files), maxFiles)])
}

// SetArguments records the files that t's command refers to.
func SetArguments(t *tasks.Task, files []File) {
	setList(t, taskmeta.OutsideArguments, files[:min(len(files), maxFiles)])
}

// FilesOf returns the files that a worker must see to run t.
func FilesOf(t *tasks.Task) []File {
	if isLeftToWorker(t) {
		return nil
	}
	return slices.Concat(listOf[File](t, taskmeta.OutsideArguments), listOf[File](t, taskmeta.OutsideDependencies))
}
