//go:build !linux

package workdir

// notifier never knows which directories have changed, so they are compared.
type notifier struct{}

func newNotifier() *notifier { return &notifier{} }

func (*notifier) watch(string, *knownDir) bool { return false }

func (*notifier) changed() (dirs []*knownDir, known bool) { return nil, false }

func (*notifier) close() {}
