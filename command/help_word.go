package command

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// pagesOfWords lists the help pages for words that are neither a command nor a topic.
var pagesOfWords = []struct{ words, pages string }{
	{"keepers keeper failover", "keep"},
	{"where queries prefer expression expressions", "query targets"},
	{"on except target selection", "targets"},
	{"project projects", "submit fetch"},
	{"schedules every detach background", "submit tasks attach"},
	{"security permissions", "trust secret policy"},
	{"configuration settings", "config"},
	{"env variables", "environment"},
	{"hook on-event", "hooks"},
	{"exit-status exit-code statuses", "exit"},
	{"gpu gpus resource resources", "submit agent"},
	{"tracker trackers multicast network firewall", "agent doctor"},
}

// optionsOfWords maps a word that a user may ask help for to the option that they most likely mean.
var optionsOfWords = map[string]string{
	"schedules": "every", "schedule": "every", "cron": "every", "background": "detach",
	"gpu": "need", "gpus": "need", "queries": "where", "expression": "where", "expressions": "where",
}

// helpOnWord returns help for a word that is neither a command nor a topic. It describes the
// options of that name, and lists related help pages. It returns "" if it finds neither.
func helpOnWord(word string) string {
	name := strings.ToLower(strings.TrimLeft(word, "-"))
	text, pages := optionsNamed(name)
	if text == "" {
		text, pages = optionsNamed(cmp.Or(optionsOfWords[name], strings.TrimSuffix(name, "s")))
	}

	for _, p := range pagesOfWords {
		if slices.Contains(strings.Fields(p.words), name) {
			pages = strings.Fields(p.pages)
		}
	}
	if len(pages) == 0 {
		return ""
	}

	if text == "" {
		text = fmt.Sprintf("For help on %s, see:\n", name)
	} else {
		text += "For more, see:\n"
	}
	for _, page := range pages {
		text += fmt.Sprintf("  %-26s%s\n", "scagent help "+page, titleOf(page))
	}
	return text
}

// optionsNamed returns the help for the option name, and for related options that start with it
// (-project-max for "project"). pages contains the command that the help was taken from: submit if
// it has the option, or else the first command that does. Both results are empty if no command has
// it.
func optionsNamed(name string) (text string, pages []string) {
	var users []string
	for _, command := range commandNames() {
		c, _ := findCommand(command)
		if slices.Contains(c.action.Flags().Names(), name) {
			users = append(users, command)
		}
	}
	if len(users) == 0 {
		return "", nil
	}

	// Commands can describe the same option differently, and most readers mean submit's.
	main := users[0]
	if slices.Contains(users, "submit") {
		main = "submit"
	}

	c, _ := findCommand(main)
	text = "Options of scagent " + main + ":\n"
	for _, g := range c.action.Flags().Groups {
		for _, fl := range g.Flags {
			if fl.Name == name || strings.HasPrefix(fl.Name, name+"-") {
				text += optionOf(fl).help()
			}
		}
	}

	if others := slices.DeleteFunc(users, func(command string) bool { return command == main }); len(others) > 0 {
		also := fmt.Sprintf("-%s is also an option of: %s", name, strings.Join(others, ", "))
		text += "\n" + strings.Join(wrap(also, helpWidth), "\n") + "\n"
	}
	return text + "\n", []string{main}
}

// titleOf returns the one-line description of a topic or command.
func titleOf(page string) string {
	if text, isTopic := topic(page); isTopic {
		title, _, _ := strings.Cut(text, "\n")
		return title
	}

	c, _ := findCommand(page)
	return c.synopsis
}
