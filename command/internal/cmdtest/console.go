package cmdtest

import (
	"bytes"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdutil"
)

// Run is command.Run. A test binary sets it in an init function or in TestMain, because the tests
// inside a package below command cannot import command.
var Run func(env *cmdutil.Env, args []string) int

// Console is an Env that records its output.
type Console struct {
	cmdutil.Env
	Out, Err    Buffer
	Vars        map[string]string
	SignalQueue chan os.Signal
}

// Buffer is a bytes.Buffer that is safe for concurrent use.
type Buffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *Buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *Buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

func NewConsole(stdin string) *Console {
	c := &Console{Vars: map[string]string{}, SignalQueue: make(chan os.Signal, 4)}
	c.Env = cmdutil.Env{
		Stdin:   strings.NewReader(stdin),
		Stdout:  &c.Out,
		Stderr:  &c.Err,
		Getenv:  c.getenv,
		Signals: func(bool) (<-chan os.Signal, func()) { return c.SignalQueue, func() {} },
	}
	return c
}

// getenv also passes on the secret of package ownsecret. Root would otherwise use the machine's own.
func (c *Console) getenv(name string) string {
	value, isSet := c.Vars[name]
	if !isSet && name == "SCAGENT_SECRET_FILE" {
		return os.Getenv(name)
	}
	return value
}

// Want runs a command line and compares its status and its output.
func (c *Console) Want(t *testing.T, args []string, status int, stdout, stderr string) {
	t.Helper()
	got := Run(&c.Env, args)
	if got != status || c.Out.String() != stdout || c.Err.String() != stderr {
		t.Errorf("scagent %q\n= %d, want %d\nstdout:\n%s\nwant:\n%s\nstderr:\n%s\nwant:\n%s",
			args, got, status, c.Out.String(), stdout, c.Err.String(), stderr)
	}
}
