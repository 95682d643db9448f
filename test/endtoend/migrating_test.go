//go:build integration && linux

package endtoend

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// exFile is the script of an example in the documentation of strongloop/supercluster.
const exFile = `
console.log('This is standard out.');
console.error('This is standard err');
process.argv.forEach((val, index) => console.log(index + ': ' + val));
`

var examples = regexp.MustCompile("(?s)```sh\n(.*?)```\n\n```text\n(.*?)```\n")

// The test runs each example of docs/guide/node.md, and compares its output with the page.
func TestExamplesInMigratingPrintWhatThePageSays(t *testing.T) {
	need(t, "node", "git")
	doc, err := os.ReadFile("../../docs/guide/node.md")
	if err != nil {
		t.Fatal(err)
	}
	all := examples.FindAllSubmatch(doc, -1)
	if len(all) < 7 {
		t.Fatalf("docs/guide/node.md has %d examples with their output, want at least 7", len(all))
	}
	t.Parallel()
	master, _ := workers(t, 1)
	l := master.host.lab
	l.file("exFile.js", exFile)
	l.file("make.sh", `set -e
mkdir -p git/strongloop/slc/bin && cd git/strongloop/slc && git init -q .
commit() { printf '#!/bin/sh\necho slc %s: $1\n' $1 > bin/slc; chmod +x bin/slc; git add bin
	git -c user.name=t -c user.email=t@localhost commit -q -m $1; git tag v$1; }
commit 1.1; commit 1.2
`)
	sh := func(script string) *result {
		cmd := master.host.Command("sh", "-c", "cd "+l.dir+" && "+script)
		cmd.Env = append(cmd.Env, "PATH="+filepath.Dir(binary(t))+":"+os.Getenv("PATH"),
			"SCAGENT_ADDR=unix://"+master.socket, "GIT_BASE=file://"+l.dir+"/git")
		return start(t, cmd).await()
	}
	sh("sh make.sh").want(t, 0, "")
	for i, e := range all {
		l.run(t, fmt.Sprintf("example %d", i+1), func(t *testing.T) {
			sh(string(e[1])).want(t, 0, string(e[2]))
		})
	}
}
