package file

import (
	"strings"
	"testing"
)

func TestWindowsRunsItsOwnScripts(t *testing.T) {
	const options = " -NoProfile -NonInteractive -ExecutionPolicy Bypass -File"
	tests := []struct{ goos, name, head, installed, want string }{
		{goos: "windows", name: "a.bat", want: ""},
		{goos: "windows", name: "A.CMD", want: ""},
		{goos: "windows", name: "a.ps1", installed: "pwsh", want: "pwsh" + options},
		{goos: "windows", name: "a.ps1", want: "powershell" + options},
		{goos: "windows", name: "a.ps1", head: "#!/usr/bin/env pwsh\n", want: "powershell" + options},
		{goos: "windows", name: "a", head: "#!/bin/sh -e\n", want: "sh -e"},
		{goos: "linux", name: "a.ps1", want: "pwsh -File"},
	}
	for _, tt := range tests {
		installed := func(program string) bool { return program == tt.installed }
		argv := onSystem(tt.goos, tt.name, choose(tt.name, []byte(tt.head), ""), installed)
		if got := strings.Join(argv, " "); argv == nil || got != tt.want {
			t.Errorf("%s with %q on %s runs with %q, want %q", tt.name, tt.head, tt.goos, argv, tt.want)
		}
	}
}

func TestBatchFileNeedsWorkerWithCmd(t *testing.T) {
	if got, ok := Interpreter("a.bat", nil, ""); !ok || got != "cmd" {
		t.Errorf("Interpreter(a.bat) = %q, %v; want cmd", got, ok)
	}
}
