package environment

import (
	"strings"

	"github.com/scagent/scagent/tasks/syntax/shell"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// A worker caches only the setup's own directory. If a setup installs files elsewhere, a later
// setup can replace them, and the first setup won't run again. This file recognizes the common
// commands that do so. It examines only the setup command itself, not the scripts that it runs.

const (
	venvRecipe = "use 'python3 -m venv .venv && .venv/bin/pip install …', and run .venv/bin/python"
	pathRecipe = "use a path inside the setup's directory, such as $PWD/deps"
)

// installer describes a command that installs software outside the setup's directory.
type installer struct {
	name    string
	command text.Regexp // matches one of the commands that simpleCommands returns
	// local matches an option, a variable or an earlier command that redirects the installation, so
	// that no warning is needed. It is nil if nothing can redirect it.
	local  text.Regexp
	recipe string
}

// hostProgram matches the start of a command, up to the name of a program that is found in PATH or
// given by an absolute path.
const hostProgram = `^(\w+=\S* |sudo |env |exec |time |-\S+ )*(/\S*/)?`

func hostCommand(pattern string) text.Regexp {
	return text.MustCompile(hostProgram + "(" + pattern + ")")
}

var installers = []installer{
	{
		name:    "installing to an absolute path",
		command: hostCommand(`\S+ (.* )?(install|create|i) (.* )?(--(prefix|target|root|install-dir)|-t)[= ]/|(conda|\w*mamba) (env )?(create|install) (.* )?-p /`),
		recipe:  pathRecipe,
	},
	{
		name:    "a venv at an absolute path",
		command: hostCommand(`(python[\d.]* -m |uv )?(venv|virtualenv) (--(clear|copies|seed|without-pip|system-site-packages) )*/`),
		recipe:  venvRecipe,
	},
	{
		name:    "pip install",
		command: hostCommand(`(pip[\d.]*|py(thon)?[\d.]* (-\S+ )*-m ?pip) (-\S+ )*install `),
		local: text.MustCompile(`(?m) (--(user|target|prefix|root|python|dry-run)|-t)[= ]|\b(PIP_(USER|TARGET|PREFIX)=|PATH=[^/])|` +
			`(^| )[^/\s]\S*[/\\]activate\b|\bactivate [.$~]`),
		recipe: venvRecipe,
	},
	{
		name:    "uv pip --system",
		command: hostCommand(`uv pip (install|sync) (.* )?--system `),
		recipe:  "use 'uv venv && uv pip install …', and run .venv/bin/python",
	},
	{
		name:    "npm install -g",
		command: hostCommand(`npm ((install|i|add) (.* )?(-g|--global)|(-g|--global) (install|i|add)) `),
		local:   text.MustCompile(`(?i)prefix[= ][^/]`),
		recipe:  "leave out -g, and run the program in node_modules/.bin",
	},
	{
		name:    "conda without -p",
		command: hostCommand(`(conda|mamba) (env )?(install|create|update) `),
		local:   text.MustCompile(`(conda|mamba) .* (-p|--prefix)[= ]|\bCONDA_ENVS_(PATH|DIRS)=`),
		recipe:  "use 'conda create -p ./env …', and run 'conda run -p ./env …'",
	},
	{
		name:    "gem install",
		command: hostCommand(`gem install `),
		local:   text.MustCompile(` (--user-install|--install-dir|-i)[= ]|\bGEM_HOME=`),
		recipe:  "add --user-install",
	},
	{
		name:    "the system's package manager",
		command: hostCommand(`(apt|apt-get|dnf|yum|zypper|brew|apk) (-\S+ )*(install|add) `),
		recipe:  "put system packages in an image, and use -image",
	},
	{
		name:    "copying to an absolute path",
		command: hostCommand(`(cp|mv|install|rsync) .* /\S* $`),
		local:   text.MustCompile(`(?m) /dev/(null|stdout|stderr) $| -t `),
		recipe:  pathRecipe,
	},
}

// installerWarning returns a warning if the setup command, run with the variables env, installs
// outside its directory. Otherwise it returns "". The warning never quotes the command, which may
// contain credentials.
func installerWarning(line string, env map[string]string) string {
	var seen strings.Builder // a line for each variable, and for each command so far
	for name, value := range env {
		seen.WriteString(name + "=" + value + "\n")
	}

	for _, command := range simpleCommands(line) {
		seen.WriteString(command + "\n")
		for _, in := range installers {
			if in.installsOutside(command, seen.String()) {
				return in.name + " can write outside the setup's directory, where other jobs may overwrite it; hint: " + in.recipe
			}
		}
	}
	return ""
}

func (in *installer) installsOutside(command, seen string) bool {
	return in.command.MatchString(command) && (in.local == nil || !in.local.MatchString(seen))
}

// simpleCommands splits a shell command line into its simple commands, normalized for matching:
// each word is followed by a space, and contains no quotes or spaces.
func simpleCommands(line string) (commands []string) {
	unquote := strings.NewReplacer(`'`, "", `"`, "", " ", "_", "\n", "_")

	for _, words := range shell.Commands(line) {
		var command strings.Builder
		for _, word := range words {
			command.WriteString(unquote.Replace(word) + " ")
		}
		commands = append(commands, command.String())
	}
	return commands
}
