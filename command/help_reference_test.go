package command

import (
	"flag"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"text/template"

	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/lists"
)

var update = flag.Bool("update", false, "write the generated pages of docs/reference")

const renewReference = "go test ./command -run TestReferenceMatchesHelp -update"

func TestReferenceMatchesHelp(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"commands", "configuration"} {
		path := "../docs/reference/" + name + ".md"
		want := referencePage(t, name)
		if *update {
			if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}

		got, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if string(got) != want {
			t.Errorf("%s differs from the help; to renew it, run: %s", path, renewReference)
		}
	}
}

// referencePage generates a page of docs/reference from the help and its template in testdata/reference.
func referencePage(t *testing.T, name string) string {
	t.Helper()
	page, err := template.New(name+".tmpl").Funcs(manFuncs(markdownText)).Funcs(template.FuncMap{
		"cell": strings.NewReplacer("|", `\|`).Replace,
	}).ParseFiles("man/markdown.tmpl", "testdata/reference/"+name+".tmpl")
	if err != nil {
		t.Fatal(err)
	}

	var b strings.Builder
	err = page.Execute(&b, map[string]any{
		"Renew":     renewReference,
		"Reference": newCommandReference(),
		"Settings":  agentSettings(t),
		"Topics":    topics(),
	})
	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// commandReference is the help of all commands, in which each option is described once.
type commandReference struct {
	Commands []commandSection
	Shared   map[heading][]option

	describedUnder map[string]heading // by the help of an option
}

type commandSection struct {
	Help   manual
	Groups []optionGroup
}

// optionGroup is a group of options in the section of a command.
type optionGroup struct {
	Title     string
	Own       []option
	Elsewhere map[heading][]option
}

type heading string

func (h heading) Link() string {
	anchor := strings.ReplaceAll(strings.ToLower(string(h)), " ", "-")
	return "[" + string(h) + "](#" + anchor + ")"
}

// sharedHeadings has the groups that get a section of their own, by their title in the help. Any other option is
// described under the first command that has it.
var sharedHeadings = map[string]heading{
	"Common":                   "Common options",
	"Only where no agent runs": "Options without an agent",
}

func newCommandReference() *commandReference {
	r := &commandReference{Shared: map[heading][]option{}, describedUnder: map[string]heading{}}
	for _, c := range commands() {
		section := commandSection{Help: c.manual()}
		if c.name != "agent" { // its options are in configuration.md
			for _, g := range section.Help.Flags.Groups {
				section.Groups = append(section.Groups, r.placeOptions(heading("scagent "+c.name), g))
			}
		}
		r.Commands = append(r.Commands, section)
	}
	return r
}

// placeOptions decides which section describes each option of a command's group.
func (r *commandReference) placeOptions(command heading, g cmdflag.Group) optionGroup {
	group := optionGroup{Title: g.Title, Elsewhere: map[heading][]option{}}
	for _, o := range lists.Map(g.Flags, optionOf) {
		under, described := r.describedUnder[o.help()]
		if !described {
			under = command
			if shared, ok := sharedHeadings[g.Title]; ok {
				under = shared
				r.Shared[shared] = append(r.Shared[shared], o)
			}
			r.describedUnder[o.help()] = under
		}

		if under == command {
			group.Own = append(group.Own, o)
		} else {
			group.Elsewhere[under] = append(group.Elsewhere[under], o)
		}
	}
	return group
}

// agentSetting is a row of configuration.md.
type agentSetting struct {
	Option            option // its text lacks the default
	Variable, Default string
	Reloadable        bool
}

type settingGroup struct {
	Title    string
	Settings []agentSetting
}

func agentSettings(t *testing.T) []settingGroup {
	t.Helper()
	reloadable := reloadableKeys(t)

	var groups []settingGroup
	for _, g := range agentcmd.AgentCommand.Flags().Groups {
		group := settingGroup{Title: g.Title}
		for _, o := range lists.Map(g.Flags, optionOf) {
			s := agentSetting{Option: o, Variable: agentcmd.EnvName(o.Name), Reloadable: slices.Contains(reloadable, o.Name)}
			s.Option.Text, s.Default = cutDefault(o)
			group.Settings = append(group.Settings, s)
		}
		groups = append(groups, group)
	}
	return groups
}

// cutDefault splits the help of an option into its description and its default. The flag's own default would not do,
// because it may depend on the host, as that of -slots does.
func cutDefault(o option) (description, value string) {
	text := strings.Replace(o.Text, "(repeatable; default: ", "(repeatable) (default: ", 1)
	description, value, found := strings.Cut(text, " (default: ")
	switch {
	case found:
		return description, strings.TrimSuffix(value, ")")
	case o.Value == "":
		return description, "false"
	}
	return description, "none"
}

// reloadableKeys returns the list of the topic config. TestConfigTopicListsReloadableKeys compares it with the agent's.
func reloadableKeys(t *testing.T) []string {
	t.Helper()
	text, _ := topic("config")
	match := regexp.MustCompile(`(?m)^  ((?:[a-z-]+, )+[a-z-]+)$`).FindStringSubmatch(text)
	if match == nil {
		t.Fatal("the topic config has no list of keys")
	}
	return strings.Split(match[1], ", ")
}
