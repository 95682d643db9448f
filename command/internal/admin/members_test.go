package admin

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/query"
)

var someMembers = []api.Member{
	{ID: "b", Name: "n2", Addr: "10.0.0.2", Port: 44201, Roles: []string{"worker", "master"}, Status: "alive", Available: true, Slots: 4, Busy: 1,
		Data: json.RawMessage(`{"gpu": "a100"}`), Facts: json.RawMessage(`{"cpus": 4}`)},
	{ID: "c", Name: "t\x1b[2J", Addr: "fe80::1", Port: 80, Roles: []string{"tracker"}, Status: "suspect", Data: json.RawMessage("{}")},
	{ID: "a", Name: "n1", Addr: "10.0.0.1", Port: 44201, Roles: []string{"worker"}, Status: "failed", Slots: 2, Facts: json.RawMessage(`{"cpus": 8}`),
		Data: json.RawMessage(`"` + strings.Repeat("é", 200) + `"`)},
}

func TestMembersTable(t *testing.T) {
	got := formatMembers((&membersOptions{}).selectMembers(someMembers), 0)
	want := `NAME      ADDRESS         ROLES          STATUS   SLOTS  AVAILABLE  DATA
n1        10.0.0.1:44201  worker         failed   0/2    no         "` + strings.Repeat("é", 99) + `…
n2        10.0.0.2:44201  worker,master  alive    1/4    yes        {"gpu":"a100"}
t\x1b[2J  [fe80::1]:80    tracker        suspect  -      -          -
`
	if got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestMembersFilters(t *testing.T) {
	for args, want := range map[string]string{
		"":                                    "n1 n2 t\x1b[2J",
		"-role worker":                        "n1 n2",
		"-role master,tracker":                "n2 t\x1b[2J",
		"-status alive":                       "n2",
		"-status alive,failed -role worker":   "n1 n2",
		"-where facts.cpus>=8":                "n1",
		"-where free>2":                       "n2",
		"-where has(data.gpu)":                "n2",
		"-where data.gpu!=\"x\"":              "n2",
		"-where not(\"worker\"in(role))":      "t\x1b[2J",
		"-where facts.cpus>1000 -status left": "",
	} {
		o, err := cmdtest.Parsed(membersFlags, strings.Fields(args))
		if err != nil {
			t.Errorf("members %s: %v", args, err)
			continue
		}
		var names []string
		for _, m := range o.selectMembers(someMembers) {
			names = append(names, m.Name)
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("members %s = %q, want %q", args, got, want)
		}
	}
}

func TestMembersTableOmitsFinishedCommands(t *testing.T) {
	agent, addr := cmdtest.NewAgent(t, cmdtest.Script)
	agent.Pool = []api.Member{
		{Name: "finished", Roles: []string{"master"}, Status: "left", Temporary: true},
		{Name: "crashed", Roles: []string{"master"}, Status: "failed", Temporary: true},
		{Name: "running", Roles: []string{"master"}, Status: "alive", Temporary: true},
		{Name: "borrowed", Roles: []string{"worker", "master"}, Status: "left", Temporary: true},
		{Name: "permanent", Roles: []string{"master"}, Status: "left"},
	}

	for args, want := range map[string]string{
		"":             "crashed running borrowed permanent",
		"-json":        "finished crashed running borrowed permanent",
		"-status left": "finished borrowed permanent",
	} {
		con := cmdtest.NewConsole("")
		mustListMembers(t, con, "-addr "+addr+" "+args)

		var listed []string
		for _, m := range agent.Pool {
			if strings.Contains(con.Out.String(), m.Name) {
				listed = append(listed, m.Name)
			}
		}
		if got := strings.Join(listed, " "); got != want {
			t.Errorf("members %s lists %q, want %q", args, got, want)
		}
	}
}

func TestMembersSaysWhyHostIsAlone(t *testing.T) {
	agent, addr := cmdtest.NewAgent(t, cmdtest.Script)
	agent.Self.Neighbours = "the agent at 10.0.0.2 isn't in this pool; hint: pair with it"

	for flags, want := range map[string]string{"": "scagent: note: the agent at 10.0.0.2 isn't in this pool\nscagent: hint: pair with it\n", "-q": "", "-json": ""} {
		con := cmdtest.NewConsole("")
		mustListMembers(t, con, flags+" -addr "+addr)
		if got := con.Err.String(); got != want {
			t.Errorf("members %s says %q, want %q", flags, got, want)
		}
	}
}

// mustListMembers runs "scagent members" with args.
func mustListMembers(t *testing.T, con *cmdtest.Console, args string) {
	t.Helper()
	o, err := cmdtest.Parsed(membersFlags, strings.Fields(args))
	if err == nil {
		err = listMembers(t.Context(), &con.Env, o)
	}
	if err != nil {
		t.Fatalf("members %s: %v", args, err)
	}
}

func TestMembersTableShowsReasons(t *testing.T) {
	got := formatMembers([]api.Member{{Name: "n1", Addr: "10.0.0.1", Port: 1, Roles: []string{"worker"}, Status: "alive", Slots: 1, Reason: "disk-full"}}, 0)
	if !strings.Contains(got, " no:disk-full ") {
		t.Errorf("got:\n%s\nwant no:disk-full", got)
	}
}

func TestLongNamesAreCutOnlyOnTerminal(t *testing.T) {
	name := strings.Repeat("n", 60)
	m := api.Member{Name: name, Addr: "10.0.0.1", Port: 44201, Roles: []string{"worker", "master"}, Status: "alive"}
	k := api.TaskStatus{Command: "x", Worker: name, State: tasks.StateFailed, Error: strings.Repeat("e", 30)}
	for what, format := range map[string]func(width int) string{
		"members": func(width int) string { return formatMembers([]api.Member{m}, width) },
		"tasks":   func(width int) string { return tableOf(time.Now(), width, k) },
	} {
		cut := format(100)
		if line := strings.Split(cut, "\n")[1]; !strings.Contains(line, "nnn…  ") || utf8.RuneCountInString(line) > 100 {
			t.Errorf("%s in 100 columns:\n%s", what, cut)
		}
		for _, width := range []int{0, 200} {
			if whole := format(width); !strings.Contains(whole, name) {
				t.Errorf("%s with width %d lacks the whole name:\n%s", what, width, whole)
			}
		}
	}
}

func TestMemberThatIsGoneIsNotAvailable(t *testing.T) {
	for status, want := range map[string]string{"left": "1/2 no", "failed": "1/2 no", "suspect": "1/2 yes"} {
		table := formatMembers([]api.Member{{Roles: []string{"worker"}, Status: status, Available: true, Slots: 2, Busy: 1}}, 0)
		if !strings.Contains(strings.Join(strings.Fields(table), " "), want) {
			t.Errorf("the table lacks %q:\n%s", want, table)
		}
	}
}

func TestMembersExplainsEmptyList(t *testing.T) {
	for _, c := range []struct {
		where string
		roles []string
		want  string
	}{
		{`name == "x"`, nil, `no member matches: none of the 3 members satisfies name == "x"`},
		{`facts.cpus > 8`, []string{"worker"}, "no member matches: neither remaining member satisfies facts.cpus > 8"},
		{`data.gpu == "h100"`, []string{"master", "tracker"}, "neither remaining member matches: 1 has a different data.gpu, 1 hasn't reported its details yet"},
		{`name == "x"`, []string{"other"}, "no member has the given -role"},
	} {
		where, err := query.Compile(c.where)
		if err != nil {
			t.Fatal(err)
		}

		o := membersOptions{where: where, roles: c.roles}
		if got := o.explainNoMatch(someMembers); got != c.want {
			t.Errorf("%s with the roles %q: got %q, want %q", c.where, c.roles, got, c.want)
		}
	}
}
