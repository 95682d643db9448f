package links

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/bus"
	"github.com/scagent/scagent/agent/doctor"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/tasks/store/blob"
)

// docs/internals/security.md lists who may send which message. The test compares this table with the code:
// the types of frames and of gossip messages, and the routes of HTTP.
func TestDocsSayWhoMaySendEachMessage(t *testing.T) {
	doc, err := os.ReadFile("../../docs/internals/security.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(doc), "## Who may send what")
	section, _, _ = strings.Cut(section, "\n## ")
	who := map[string]string{} // message: the first word of who may send it
	quoted := regexp.MustCompile("`([^`]+)`")
	for line := range strings.Lines(section) {
		cells := strings.Split(line, "|")
		if len(cells) < 4 {
			continue
		}
		for _, m := range quoted.FindAllStringSubmatch(cells[1], -1) {
			who[m[1]] = strings.TrimFunc(strings.Fields(cells[3])[0], func(r rune) bool { return strings.ContainsRune(",;", r) })
		}
	}

	// Frames: tasks/wire has a table of its own.
	rights := map[string]string{"Member": "member", "Submit": "submit", "Work": "work"}
	senders := map[string]string{}
	inspect(t, "../../tasks/wire/rights.go", func(n ast.Node) {
		kv, ok := n.(*ast.KeyValueExpr)
		if !ok {
			return
		}
		k, ok1 := kv.Key.(*ast.Ident)
		v, ok2 := kv.Value.(*ast.CompositeLit)
		if !ok1 || !ok2 || !strings.HasPrefix(k.Name, "type") {
			return
		}
		right := v.Elts[0]
		if named, ok := right.(*ast.KeyValueExpr); ok {
			right = named.Value
		}
		senders[k.Name] = rights[right.(*ast.Ident).Name]
	})
	var messages []string
	for name, want := range senders {
		messages = append(messages, name)
		if who[name] != want {
			t.Errorf("%s: docs say %q, tasks/wire/rights.go says %q", name, who[name], want)
		}
	}

	// Gossip: constants of type mailType, and those of agent/internal/reach that begin with Message.
	constants := func(path string, is func(name, of string) bool) {
		inspect(t, path, func(n ast.Node) {
			v, ok := n.(*ast.ValueSpec)
			if !ok || len(v.Values) == 0 {
				return
			}
			of := ""
			if id, ok := v.Type.(*ast.Ident); ok {
				of = id.Name
			}
			for _, name := range v.Names {
				if is(name.Name, of) {
					messages = append(messages, name.Name)
				}
			}
		})
	}
	constants("../../membership/message.go", func(_, of string) bool { return of == "mailType" })
	constants("../../agent/internal/reach/message.go", func(name, _ string) bool { return strings.HasPrefix(name, "Message") })

	// HTTP: a route for each call of Handle.
	routes := 0
	paths := map[string]string{
		"session.Path":         "/scagent/v1/session",
		"content.OffersPath":   "/scagent/v1/offered/",
		"content.PinsPath":     "/scagent/v1/pins",
		"invite.EnvelopesPath": invite.EnvelopesPath,
		"pooljobs.Path":        "/scagent/v1/open-jobs",
		"argumentPath":         "/scagent/v1/argument/",
		"replicas.Path":        "/scagent/v1/replica",
		"reservations.Path":    "/scagent/v1/reservations",
		"usage.Path":           "/scagent/v1/usage",
		"content.Path":         blob.Path, "doctor.NodePath": doctor.NodePath, "reach.ProbePath": "/scagent/v1/reach", "bus.Path": bus.Path,
		"server.OwnedTasks": server.OwnedTasks, "server.OwnedRuns": server.OwnedRuns, "invite.Path": invite.Path, "reach.RelayPath": "/scagent/v1/relay",
		"reach.MeetPath": "/scagent/v1/meet/", "rotation.Path": "/scagent/v1/secret", "server.PoolPrefix": server.PoolPrefix, "keeper.Path": "/scagent/v1/keep/",
		"removal.Path": "/scagent/v1/removal", "caches.Path": "/scagent/v1/cache", "fleet.Path": "/scagent/v1/host",
		"jobs.UploadPath": "/scagent/v1/upload/", "mounts.Path": "/scagent/v1/mounts", "mounts.ProjectPath": "/scagent/v1/project-path",
	}
	callers := map[string]string{"Members": "member", "Submitters": "submit", "Anyone": "member", "Invited": "anybody"}
	inspect(t, "../../agent/access_routes.go", func(n ast.Node) {
		call, ok := n.(*ast.CallExpr)
		if !ok || len(call.Args) != 3 || !strings.HasSuffix(types.ExprString(call.Fun), ".Handle") {
			return
		}
		routes++
		path := ""
		ast.Inspect(call.Args[0], func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.BasicLit:
				if text := strings.Trim(n.Value, `"`); strings.HasPrefix(text, "/") {
					path = text
				}
			case *ast.Ident:
				path = cmp.Or(path, paths[n.Name])
			case *ast.SelectorExpr:
				path = paths[types.ExprString(n)]
				return false
			}
			return true
		})
		messages = append(messages, path)
		if want := callers[call.Args[1].(*ast.SelectorExpr).Sel.Name]; who[path] != want {
			t.Errorf("%s: docs say %q, agent/access_routes.go says %q", path, who[path], want)
		}
	})
	if len(senders) < 17 || routes < 6 || !slices.Contains(messages, "mailLeave") || !slices.Contains(messages, "MessageRotated") {
		t.Fatalf("the test does not find all messages in the code: %d frames, %d routes, %v", len(senders), routes, messages)
	}
	inspect(t, "../../agent/api/server/handler.go", func(n ast.Node) {
		if l, ok := n.(*ast.BasicLit); ok && strings.HasPrefix(l.Value, `"/`) && l.Value != `"/"` {
			path := strings.Trim(l.Value, "\"")
			if strings.HasPrefix(path, "/v1/") {
				path = "/v1/"
			}
			messages = append(messages, path)
		}
	})
	for _, m := range messages {
		if who[m] == "" {
			t.Errorf("%s has no row in docs/internals/security.md: who may send it?", m)
		}
	}
	for m := range who {
		if !slices.Contains(messages, m) {
			t.Errorf("docs/internals/security.md has a row for %s, which is not a message", m)
		}
	}
}

func inspect(t *testing.T, path string, f func(ast.Node)) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(file, func(n ast.Node) bool { f(n); return true })
}
