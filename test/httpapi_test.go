//go:build linux

package test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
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

	examples, err := filepath.Abs("../docs/examples")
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

	page, err := os.ReadFile("../docs/reference/http-api.md")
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

func TestPythonExampleCompressesFiles(t *testing.T) {
	need(t, "python3", "gzip")
	t.Parallel()

	const compress = "python3 $EXAMPLES/python/compress.py "
	u := newAPIUser(t)
	a := u.agent("-name", "n1", "-http", "127.0.0.1:8080")

	// The result of the large file is a download, and that of the small one is not.
	out := u.begin("seq 100000 > large; seq 10 > 'sm all'\n" + compress + "large 'sm all'").await().ok(t)
	want := regexp.MustCompile(`^large\.gz: \d+ bytes from n1\nsm all\.gz: \d+ bytes from n1\n$`)
	if !want.MatchString(strings.Join(sortedLinesOf(out), "")) {
		t.Errorf("compress.py prints %q; want %s", out, want)
	}
	u.begin("gzip -dc large.gz | cmp - large; gzip -dc 'sm all.gz' | cmp - 'sm all'").await().ok(t)

	tcp := u.overTCP(a)
	u.begin(tcp + "rm large.gz\n" + compress + "large; gzip -dc large.gz | cmp - large").await().ok(t)

	r := u.begin(tcp + "SCAGENT_TOKEN_FILE= " + compress + "large").await()
	if r.status != 1 || !strings.HasPrefix(r.stderr, "compress: the token is missing") {
		t.Errorf("compress.py without a token: %s; want status 1 and the message of the agent", r)
	}
}

func TestPythonExampleReportsKilledAgent(t *testing.T) {
	need(t, "python3")
	t.Parallel()

	// The task runs until the agent is killed.
	u := newAPIUser(t)
	u.begin(`mkdir bin; printf '#!/bin/sh\ntouch %s/started; sleep 600\n' "$PWD" > bin/gzip; chmod +x bin/gzip`).await().ok(t)
	a := &agent{process: u.begin("PATH=$PWD/bin:$PATH exec scagent agent"), host: u.host}
	a.up()

	p := u.begin("python3 $EXAMPLES/python/compress.py bin/gzip")
	u.begin("until [ -e started ]; do sleep 0.05; done").await().ok(t)
	a.kill()

	if r := p.await(); r.status != 1 || !strings.HasPrefix(r.stderr, "compress: ") {
		t.Errorf("compress.py after the end of its agent: %s; want status 1 and a message", r)
	}
}

func TestNodeExampleDoesWhatSuperclusterShows(t *testing.T) {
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
