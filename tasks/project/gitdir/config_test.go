package gitdir

import (
	"slices"
	"testing"
)

const withCredentials = `[core]
	filemode
	# token = SECRET
[remote "origin"] url = https://SECRET@host/a.git?token=SECRET
	pushurl = ssh://git@host/a.git ; SECRET
	proxy = me:SECRET@proxy
[submodule "lib"]
	url = ftp://me:SEC\
RET@host/lib
[http "https://host/"]
	extraheader = AUTHORIZATION: basic SECRET
[url "https://SECRET@host/"]
	insteadOf = git@host:
[extensions]
	refStorage = reftable
[Credential]
	helper = "!echo password=SECRET"`

func TestCredentialsOfGitStayHere(t *testing.T) {
	const want = `[core]
	filemode = true
[remote "origin"]
	url = https://host/a.git
	pushurl = ssh://git@host/a.git
[submodule "lib"]
	url = ftp://host/lib
[core]
	checkstat = minimal
	trustctime = false
`
	if got := ParseConfig(withCredentials).ForWorkers().String(); got != want {
		t.Errorf("the configuration is\n%swant\n%s", got, want)
	}
}

func TestReturnedConfigNamesNoProgram(t *testing.T) {
	got := ParseConfig(`[core] fsmonitor = x
	hooksPath = x
	worktree = x
[include] path = x
[extensions] worktreeConfig
[filter "a"] clean = x
[branch "main"] remote = ext::x
[remote "origin"]
	url = ext::x
	url = -x
	url = "a\n[core] pager = x"
	url = ssh://[::1]/a
	promisor
	uploadpack = x`).ForSubmitter()

	want := append(Config{}.ForSubmitter(), Setting{"remote", "origin", "url", "ssh://[::1]/a"})
	if !slices.Equal(got, want) {
		t.Errorf("the configuration is\n%swant\n%s", got, want)
	}
}

func FuzzConfigIsWrittenAsRead(f *testing.F) {
	f.Add(withCredentials)
	f.Add("[a.B]\r\nk = \" x#\" \\\"y\\\\ \\t\n[a \"q\\\"\"]k=")

	f.Fuzz(func(t *testing.T, text string) {
		want := ParseConfig(text)
		if got := ParseConfig(want.String()); !slices.Equal(got, want) {
			t.Errorf("%#v is read as %#v", want, got)
		}
	})
}
