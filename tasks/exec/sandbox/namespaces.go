package sandbox

import "os"

// namespaces are those that a helper process has made. The agent opens them before a program runs, so a task
// cannot lead a joining process into namespaces of its own.
type namespaces struct {
	files []*os.File // in the order of Box.namespaceKinds
	err   error      // why they could not be opened
	login []string   // the LoginVariables of an image, as NAME=value
}

func (n *namespaces) close() { closeFiles(n.files) }

func closeFiles(files []*os.File) {
	for _, f := range files {
		f.Close()
	}
}

// Joined returns a Box whose programs run beside the current program of b, in the same mounts. Any number of them
// may run at once. That program needs Request.Joinable. The result is valid until b is closed or starts another program,
// and needs no Close. It is nil for a nil Box.
func (b *Box) Joined() *Box {
	if b == nil {
		return nil
	}
	return &Box{Dir: b.Dir, Overlay: b.Overlay, Image: b.Image, Project: b.Project, joins: b.made}
}

// HasInit reports whether the helper process stays as the parent of a program, see Init.
func (b *Box) HasInit() bool { return b.Image != nil || b.joins != nil }
