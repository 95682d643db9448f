package host

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/scagent/scagent/membership/facts"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/test/harness/suite"
)

// useRoot makes the files the host's until the test ends, and returns a Config with its log.
func useRoot(t *testing.T, files fstest.MapFS) (*Config, *strings.Builder) {
	for _, name := range facts.Selectors {
		t.Setenv(name, "") // restores the variable after the test
		os.Unsetenv(name)
	}

	old := Root
	Root = t.TempDir()
	t.Cleanup(func() { Root = old })
	if err := os.CopyFS(Root, files); err != nil {
		t.Fatal(err)
	}

	log := &strings.Builder{}
	return &Config{Logger: slog.New(slog.NewTextHandler(log, nil))}, log
}

func TestCardOfAnotherGroupIsNotOffered(t *testing.T) {
	suite.Requires(t, suite.OtherUsers)
	const group = 54321

	cfg, log := useRoot(t, fstest.MapFS{
		"sys/class/kfd/kfd/topology/nodes/0/properties": {Data: []byte("simd_count 416\n")},
		"dev/kfd": {},
	})
	device := filepath.Join(Root, "dev/kfd")
	for _, err := range []error{os.Chmod(filepath.Dir(Root), 0o755), os.Chown(device, 0, group), os.Chmod(device, 0o660)} {
		if err != nil {
			t.Fatal(err)
		}
	}

	cfg.User = &process.User{Name: "tasks", UID: 54320, GID: 54320}
	r := NewResources(cfg, facts.Facts{}, nil, FindGPUs(t.Context(), cfg))
	if got := r.gpus.Working(); got != nil {
		t.Errorf("Working = %v, want no GPU", got)
	}

	const remedy = "usermod -aG 54321 tasks"
	if got := r.Remarks(); len(got) != 1 || !strings.Contains(got[0], "/dev/kfd") || !strings.Contains(got[0], remedy) {
		t.Errorf("Remarks = %q, want the device and %q", got, remedy)
	}

	r.logDenial(r.gpus.Denial())
	r.logDenial(r.gpus.Denial())
	if strings.Count(log.String(), remedy) != 1 {
		t.Errorf("the log is %q, want %q once", log, remedy)
	}

	cfg.User.Groups = []uint32{group}
	if got := r.gpus.Working(); len(got) != 1 || r.Remarks() != nil {
		t.Errorf("for a member of the group: Working = %v and Remarks = %q, want one GPU", got, r.Remarks())
	}
}

func TestAgentHasMissingDeviceCreated(t *testing.T) {
	cfg, log := useRoot(t, fstest.MapFS{
		"proc/driver/nvidia/gpus/0/information": {Data: []byte("Device Minor: \t 0\n")},
		"dev/nvidia0":                           {},
		"dev/nvidiactl":                         {},
		"bin/nvidia-modprobe":                   {Mode: 0o755, Data: []byte("#!/bin/sh\necho \"$@\" >\"${0%/*}/../dev/nvidia-uvm\"\n")},
	})

	t.Setenv("PATH", t.TempDir())
	if gpus := FindGPUs(t.Context(), cfg); len(gpus.Offered) != 1 || !strings.Contains(log.String(), "nvidia-modprobe -u -c=0") {
		t.Errorf("without the helper: offered %v, and the log is %q; want the card, and the command", gpus.Offered, log)
	}

	t.Setenv("PATH", filepath.Join(Root, "bin"))
	FindGPUs(t.Context(), cfg)
	if args, err := os.ReadFile(filepath.Join(Root, "dev/nvidia-uvm")); string(args) != "-u -c=0\n" {
		t.Errorf("nvidia-modprobe got %q (%v), want -u -c=0", args, err)
	}
}
