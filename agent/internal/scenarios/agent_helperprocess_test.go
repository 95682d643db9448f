//go:build integration

package scenarios

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// lateProgram sends a mail before it calls RunHelper.
const lateProgram = `package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/tasks"
)

func main() {
	mail, err := os.OpenFile(os.Args[1], os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Fprintln(mail, "sent")
	agent.RunHelper()
	cfg := agent.DefaultConfig()
	cfg.Bind, cfg.Multicast, cfg.Temporary, cfg.TellsTrust = "127.0.0.1:0", false, true, true
	a, err := agent.New(cfg)
	if err == nil {
		err = a.Start(context.Background())
	}
	if err != nil {
		log.Fatal(err)
	}
	defer a.Close()
	r, err := a.Call(context.Background(), tasks.Task{Kind: tasks.JS, Source: "function(){ return 'ran' }"}, tasks.Any())
	fmt.Printf("%s %v", r.Value, err)
}
`

// A helper is a second process of the same program, and must not run its main.
func TestHelperDoesNotRunProgramAgain(t *testing.T) {
	suite.Thorough(t)
	t.Parallel()
	dir := t.TempDir()
	source, program, mail := filepath.Join(dir, "main.go"), filepath.Join(dir, "program"), filepath.Join(dir, "mail")
	if err := os.WriteFile(source, []byte(lateProgram), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", program, source).CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	out, err := exec.Command(program, mail).CombinedOutput()
	if err != nil || string(out) != `"ran" <nil>` {
		t.Errorf("the program printed %q, %v", out, err)
	}
	if sent, err := os.ReadFile(mail); err != nil || string(sent) != "sent\n" {
		t.Errorf("the mail was sent: %q, %v; want once", sent, err)
	}
}
