package wire

// SpaceHandler is implemented by a FromWorker that offers tasks again after a worker had no disk space
// for them. If it isn't implemented, the link skips these frames.
type SpaceHandler interface {
	// SpaceFreed reports that a task has ended since the worker last handed one back on this link.
	SpaceFreed(l *Link)
}

// SendSpaceFreed tells a master that the tasks that were handed back to it may fit now. The frame has
// no body.
func (l *Link) SendSpaceFreed() error {
	return l.send(func(b []byte) []byte { return end(begin(b, typeSpaceFreed)) })
}
