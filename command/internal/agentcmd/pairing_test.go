package agentcmd

import (
	"io"
	"log"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

const someCode = "k7mq-2xvd-5rtw"

// guestAgent accepts only the code in good. With any other, it searches a network without inviters.
type guestAgent struct {
	t     *testing.T
	file  string
	good  string
	tries []time.Time
}

func (a *guestAgent) Invite(api.InviteRequest) (api.Invitation, error) {
	return api.Invitation{ShortCode: someCode}, nil
}

func (a *guestAgent) JoinInvited(code string, _ bool) (string, error) {
	a.tries = append(a.tries, time.Now())
	if code == a.good {
		return "desktop", secret.Replace(a.file, secret.Chain{{Secret: secret.New()}}, true)
	}

	guest := invite.Guest{File: a.file}
	_, err := guest.Find(a.t.Context(), invite.Typed{Short: invite.NewShortCode()})
	return "", err
}

func (a *guestAgent) JoinError() error { return membership.ErrOtherSecret }

func (a *guestAgent) Info() (i api.Info) {
	i.Cluster = "default"
	i.Kinds = []tasks.Kind{tasks.Command}
	i.Policy.RunAs = "dev"
	return i
}

func (a *guestAgent) APIMembers() []api.Member {
	return []api.Member{{Name: "desktop", Status: "alive"}, {Name: "laptop", Status: "alive"}}
}

// newPairing returns the pairing of a new host, whose log and messages go to the console.
func newPairing(t *testing.T, args ...string) (*pairing, *guestAgent, *cmdtest.Console) {
	o, err := ParseAgent(args, cmdtest.Getenv())
	if err != nil {
		t.Fatal(err)
	}

	a := &guestAgent{t: t, file: filepath.Join(t.TempDir(), "secret")}
	if err := secret.Create(a.file); err != nil {
		t.Fatal(err)
	}

	c := cmdtest.NewConsole("")
	process := &agentProcess{env: &c.Env, logger: log.New(&c.Err, "", 0), code: o.code}
	return &pairing{agentProcess: process, agent: a, options: o, secretFile: a.file}, a, c
}

func TestShortCodeIsTriedForTenMinutesAtMost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, a, c := newPairing(t, "-code", someCode)
		began := time.Now()
		p.run(t.Context())

		if last := a.tries[len(a.tries)-1].Sub(began); last < 9*time.Minute || last > 10*time.Minute {
			t.Errorf("the last try is after %s", last)
		}
		if said := c.Err.String(); strings.Count(said, "\n") != 2 || strings.Contains(said, someCode) {
			t.Errorf("want a warning and an error without the code, got:\n%s", said)
		}
	})
}

func TestHostWithSharedSecretContactsNobodyForCode(t *testing.T) {
	p, a, c := newPairing(t, "-code", someCode, "-join", "tracker.host")
	if _, err := secret.MarkShared(a.file); err != nil {
		t.Fatal(err)
	}

	p.run(t.Context())
	if len(a.tries) > 0 || !strings.Contains(c.Err.String(), "ignoring -code") {
		t.Errorf("the agent has tried the code %d times, and said %q", len(a.tries), c.Err.String())
	}
}

func TestAgentAsksForCodeUntilOneWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, a, c := newPairing(t, "-join", "tracker.host")
		a.good = someCode
		p.keyboard = io.NopCloser(strings.NewReader("aaaa-aaaa-aaaa\nscagent agent -code " + someCode + "\n"))
		p.run(t.Context())

		said := c.Err.String()
		if strings.Count(said, "Enter the code: ") != 2 || !strings.HasSuffix(said, "joined desktop's pool (2 members), whose hosts can now run tasks here as user dev\n") {
			t.Errorf("the agent has said:\n%s", said)
		}
	})
}

func TestAgentWithoutTerminalNeitherAsksNorOffers(t *testing.T) {
	for args, want := range map[string]string{"": "", "-join tracker.host": "[WARN] agent: its pool has another secret\n"} {
		p, _, c := newPairing(t, strings.Fields(args)...)
		p.run(t.Context())
		if said := c.Err.String(); said != want {
			t.Errorf("with %q, the agent has said %q, want %q", args, said, want)
		}
	}
}

func TestShortCodeIsNeitherStoredNorShown(t *testing.T) {
	file := filepath.Join(t.TempDir(), "config.json")
	if err := os.WriteFile(file, []byte(`{"code": "`+someCode+`"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := ParseAgent([]string{"-config", file}, cmdtest.Getenv()); err == nil || strings.Contains(err.Error(), someCode) {
		t.Errorf("a code in a file: %v, want an error without the code", err)
	}

	if shown := shownFor(t, "-code", someCode); strings.Contains(shown, someCode) {
		t.Errorf("config show prints the code:\n%s", shown)
	}
}

func TestOpenFlagInsistsAndVariableYields(t *testing.T) {
	const variable = secret.OpenVariable + "=true"
	for _, c := range []struct {
		args, env string
		want      secret.Openness
	}{
		{"", "", secret.Closed},
		{"", variable, secret.PreferOpen},
		{"-open", variable, secret.InsistOnOpen},
		{"-insecure", "", secret.InsistOnOpen},
		{"-open=false", variable, secret.Closed},
		{"-code " + someCode, variable, secret.Closed},
	} {
		getenv := cmdtest.Getenv(c.env)
		o, err := ParseAgent(strings.Fields(c.args), getenv)
		if err != nil {
			t.Fatal(err)
		}
		if got := o.secretSource(getenv).Open; got != c.want {
			t.Errorf("%s %s: got openness %d, want %d", c.env, c.args, got, c.want)
		}
	}
}

func TestHostWithoutProgramsDoesNotOfferToRunThem(t *testing.T) {
	guest := &guestAgent{}
	info := guest.Info()
	info.Kinds = []tasks.Kind{tasks.JS}

	got := awaitJoined(t.Context(), "desktop", func() (api.Info, []api.Member) { return info, guest.APIMembers() })
	if want := "joined desktop's pool (2 members)"; got != want {
		t.Errorf("the agent says %q, want %q", got, want)
	}
}
