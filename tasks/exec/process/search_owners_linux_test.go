package process

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"testing"
)

// sudo starts its program without the variables of the task.
func TestOwnersOfProgramWithoutEnvironment(t *testing.T) {
	program := filepath.Join(t.TempDir(), "scagent-reboot") // no other test runs a program of this name
	if err := os.WriteFile(program, []byte("#!/bin/sh\necho up\nread line\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, script := range []string{`exec "$0"`, `env -i "$0"; exit`} {
		cmd := exec.Command("sh", "-c", script, program)
		cmd.Env = append(os.Environ(), "OWNER=task 1")
		in, err := cmd.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}
		out, err := cmd.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		bufio.NewReader(out).ReadString('\n')
		got := Owners("OWNER", []string{"scagent-reboot", "other"})
		in.Close()
		cmd.Wait()
		if want := map[string][]string{"task 1": {"scagent-reboot"}}; !reflect.DeepEqual(got, want) {
			t.Errorf("%s: Owners = %q, want %q", script, got, want)
		}
	}
}
