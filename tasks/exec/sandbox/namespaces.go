package sandbox

import "os"

// namespaces are open handles to the namespaces that a helper process has created. The agent opens
// them before the program runs, so that a task cannot trick a joining process into entering
// namespaces that the task made.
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

// Joined returns a Box whose programs run beside the current program of b, in the same mounts. The
// current program must have been started with Request.Joinable. Any number of joined programs may
// run at once.
//
// The result is valid until b is closed or starts another program, and needs no Close. It is nil if
// b is nil.
func (b *Box) Joined() *Box {
	if b == nil {
		return nil
	}
	return &Box{Dir: b.Dir, Overlay: b.Overlay, Image: b.Image, Project: b.Project, joins: b.made}
}

// HasInit reports whether the helper process stays as the parent of a program, see Init.
func (b *Box) HasInit() bool { return b.Image != nil || b.joins != nil }
