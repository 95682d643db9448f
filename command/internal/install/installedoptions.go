package install

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/scagent/scagent/command/internal/shellwords"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// An administrator may have edited the service file. The functions below reject any text that the
// service manager would expand, because quoting it again would change its meaning.

var errNoAgentLine = errors.New(`the service doesn't have exactly one line that runs "scagent agent"`)

// installedOptions returns the options of the agent in a service that rootUnit or openrcScript has made.
// It sees only the service's own file, not the drop-ins that systemctl edit creates.
func installedOptions(service string) ([]string, error) {
	if strings.Contains(service, "\ncommand_args=") {
		return openrcOptions(service)
	}
	return systemdOptions(service)
}

// binaryLine matches the line of a service that names a binary in a place where install puts it.
var binaryLine = text.MustCompile(`(?m)^(?:ExecStart|command)=(?:%h/(\.local/bin/scagent)|(/[A-Za-z0-9_./:,=@+-]*bin/scagent))(?: |$)`)

// installedBinary returns the binary of a service, as an absolute path or relative to the home
// directory. It returns "" if the service runs anything else.
func installedBinary(service string) string {
	match := binaryLine.FindStringSubmatch(service)
	if match == nil {
		return ""
	}
	return match[1] + match[2]
}

var (
	execStart = text.MustCompile(`(?m)^\s*ExecStart *= *(\S+) +agent( .*)?$`)

	// unitWord matches a word of ExecStart, with or without quotes.
	unitWord = text.MustCompile(`(?:"(?:[^"\\]|\\.)*"|'[^']*'|\S)+`)
	// literalUnitWord matches a word without specifiers, variables, and escapes other than those of systemdQuote.
	literalUnitWord = text.MustCompile(`^(?:"(?:[^"\\%$]|\\["\\]|%%|\$\$)*"|'[^'\\%$]*'|[^"'\\%$]|%%|\$\$)+$`)
)

// systemdOptions extracts the agent's options from a unit that rootUnit wrote.
func systemdOptions(unit string) ([]string, error) {
	lines := execStart.FindAllStringSubmatch(strings.ReplaceAll(unit, "\\\n", " "), -1)
	if len(lines) != 1 || path.Base(lines[0][1]) != "scagent" {
		return nil, errNoAgentLine
	}

	options := []string{}
	for _, word := range unitWord.FindAllString(lines[0][2], -1) {
		if !literalUnitWord.MatchString(word) {
			return nil, notLiteral(word)
		}

		unquoted := shellwords.Split(word)[0] // a shell reads the quotes of a literal word as systemd does
		options = append(options, strings.NewReplacer("%%", "%", "$$", "$").Replace(unquoted))
	}
	return options, nil
}

var (
	commandArgs    = text.MustCompile(`(?m)^command_args=(?:'agent( .*)?'|"agent( .*)?")$`)
	optionVariable = text.MustCompile(`(?m)^(option\d+)=((?:'[^'\n]*'|\\'|[\w@%+=:,./-])+)$`)
)

// openrcOptions extracts the agent's options from a script that openrcScript wrote.
func openrcOptions(script string) ([]string, error) {
	lines := commandArgs.FindAllStringSubmatch(script, -1)
	if len(lines) != 1 {
		return nil, errNoAgentLine
	}

	values := map[string]string{}
	for _, variable := range optionVariable.FindAllStringSubmatch(script, -1) {
		values[`"$`+variable[1]+`"`] = shellwords.Split(variable[2])[0]
	}

	options := []string{}
	for word := range strings.FieldsSeq(lines[0][1] + lines[0][2]) {
		value, isVariable := values[word]
		switch {
		case isVariable:
			options = append(options, value)
		case plainWord.MatchString(word):
			options = append(options, word)
		default:
			return nil, notLiteral(word)
		}
	}
	return options, nil
}

func notLiteral(word string) error {
	return fmt.Errorf("only the service manager can expand %s", phrase.Shorten(word, 80))
}
