//go:build integration && linux

package endtoend

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// apiUser is a user of the HTTP API on a host of its own.
type apiUser struct {
	*host
	t *testing.T
}

func newAPIUser(t *testing.T) apiUser { return apiUser{host: newLab(t).host(), t: t} }

// begin starts a script in the directory of the lab. $EXAMPLES is docs/examples.
func (u apiUser) begin(script string) *process {
	u.t.Helper()

	examples, err := filepath.Abs("../../docs/examples")
	if err != nil {
		u.t.Fatal(err)
	}

	cmd := u.Command("sh", "-ec", "cd "+u.lab.dir+"\n"+script)
	cmd.Env = append(cmd.Env, "PATH="+filepath.Dir(binary(u.t))+":"+os.Getenv("PATH"), "EXAMPLES="+examples)
	return start(u.t, cmd)
}

// overTCP returns the lines of a script that make an example use the TCP port of an agent.
func (u apiUser) overTCP(a *agent) string {
	u.t.Helper()

	var info struct {
		HTTP      string `json:"http"`
		TokenFile string `json:"token_file"`
	}
	if err := json.Unmarshal([]byte(a.call("info", "-json").ok(u.t)), &info); err != nil {
		u.t.Fatal(err)
	}
	return "export SCAGENT_ADDR=" + info.HTTP + " SCAGENT_TOKEN_FILE=" + info.TokenFile + "\n"
}

func sortedLinesOf(text string) []string { return slices.Sorted(strings.Lines(text)) }

func TestExamplesOfHTTPAPIPrintWhatThePageSays(t *testing.T) {
	need(t, "curl", "jq")
	t.Parallel()

	page, err := os.ReadFile("../../docs/reference/http-api.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks := map[string]string{} // joined, by language
	for _, block := range regexp.MustCompile("(?s)```(sh|text)\n(.*?)```\n").FindAllStringSubmatch(string(page), -1) {
		blocks[block[1]] += block[2]
	}
	if blocks["text"] == "" {
		t.Fatal("the page has no examples with their output")
	}

	u := newAPIUser(t)
	u.agent("-http", "127.0.0.1:8080")
	script := u.begin(blocks["sh"])

	// Each wait has a time limit, which the whole script may exceed on a busy machine.
	for line := range strings.Lines(blocks["text"]) {
		script.out.await(t, strings.TrimSpace(line))
	}
	script.await().want(t, 0, blocks["text"])
}

func TestNodeExampleDoesWhatSuperclusterShows(t *testing.T) {
	suite.Thorough(t)
	need(t, "node", "git")
	t.Parallel()

	u := newAPIUser(t)
	master := u.agent("-name", "m", "-role", "master", "-http", "127.0.0.1:8080")
	u.begin(`git init -q user/repo; cd user/repo; echo 'from git' > text; git add text
git -c user.name=t -c user.email=t@localhost commit -q -m text`).await().ok(t)

	want := sortedLinesOf(`Hello from w1
1+1 anywhere: 2
1+1 everywhere: [ 2 ]
1+1 by a query: [ 2 ]
file, on w1: 25 primes below 100
file, on w1: 1229 primes below 10000
file, on w1: 78498 primes below 1000000
repository, on w1: from git
workers that have the message: 1
`)
	check := func(how string, p *process) {
		t.Helper()
		if got := sortedLinesOf(p.await().ok(t)); !slices.Equal(got, want) {
			t.Errorf("master.mjs %s prints %q; want %q", how, got, want)
		}
	}

	const example = "node $EXAMPLES/node/master.mjs file://$PWD user repo cat text"
	waiting := u.begin(u.overTCP(master) + example)
	u.agent("-name", "w1", "-role", "worker")
	check("over TCP, started before the worker,", waiting)
	check("over the socket", u.begin(example))
}
