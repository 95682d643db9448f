package agentcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/flagfile"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// ConfigCommand is "scagent config".
var ConfigCommand = cmdutil.WithOwnParser(cmdutil.NoFlags, runConfig)

// settings contains the values read from configuration files, keyed by flag name.
type settings map[string]flagfile.Setting

// settingError is an error caused by one setting in a configuration file. flag is the setting's
// name.
type settingError struct{ flag, text string }

func (e *settingError) Error() string { return e.text }

// ParseAgent reads arguments, environment and files. Flags override the environment, which
// overrides files, which override defaults. A reload calls it again.
func ParseAgent(args []string, getenv func(string) string) (*Options, error) {
	o, err := parseGiven(args, getenv)
	if err != nil {
		return nil, err
	}
	files, err := readSettings(configPaths(o.config, defaultConfigPath(getenv)), o.flags.Names())
	if err != nil {
		return nil, fmt.Errorf("-config: %w", err)
	}
	return files.explained(func(files settings) (*Options, error) { return files.options(args, getenv) })
}

// parseGiven parses the arguments and the environment variables, but reads no configuration files.
func parseGiven(args []string, getenv func(string) string) (*Options, error) {
	o := &Options{from: map[string]string{}}
	f := cmdflag.New(Flags, o)
	if _, err := f.Parse(args); err != nil {
		return nil, err
	}

	for _, name := range f.Names() {
		env := EnvName(name)
		if f.IsSet(name) {
			o.from[name] = "flag -" + name
		} else if value := getenv(env); value != "" {
			o.from[name] = "environment " + env
			if err := f.SetValue(env, name, value); err != nil {
				return nil, err
			}
		}
	}
	return o, nil
}

// EnvName returns the name of the environment variable that sets an agent flag, such as
// SCAGENT_STATE_DIR for "state-dir".
func EnvName(flag string) string {
	return "SCAGENT_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// options combines the arguments, the environment and these settings, in that order of precedence,
// and checks the result.
func (all settings) options(args []string, getenv func(string) string) (*Options, error) {
	o, err := parseGiven(args, getenv)
	if err != nil {
		return nil, err
	}

	for _, name := range slices.Sorted(maps.Keys(all)) {
		if o.from[name] != "" {
			continue
		}
		o.from[name] = "file " + all[name].Place
		if err := setJSON(o.flags, all[name]); err != nil {
			return nil, &settingError{name, err.Error()}
		}
	}
	return o, o.Check()
}

// explained calls try with all settings. If that fails, it looks for the setting that caused the
// error by leaving out one at a time, and adds that setting's file and line to the error.
func (all settings) explained(try func(settings) (*Options, error)) (*Options, error) {
	o, err := try(all)
	if err == nil || errors.As(err, new(*settingError)) {
		return o, err
	}

	for _, name := range slices.Sorted(maps.Keys(all)) {
		rest := maps.Clone(all)
		delete(rest, name)
		if _, other := try(rest); other != nil && other.Error() == err.Error() {
			continue
		}

		where := all[name].Position()
		text := strings.TrimPrefix(strings.TrimPrefix(err.Error(), "invalid "), "-")
		if strings.HasPrefix(text, name+" ") || strings.HasPrefix(text, name+":") {
			where = all[name].Place
		}
		return nil, &settingError{name, where + ": " + err.Error()}
	}
	return nil, err
}

// defaultConfigPath returns the file that an agent reads without -config:
// /etc/scagent/config.json for root, $XDG_CONFIG_HOME/scagent/config.json or
// ~/.config/scagent/config.json for others. It is empty without a home directory.
func defaultConfigPath(getenv func(string) string) string {
	dir := secret.ConfigDir(secret.SourceOf("", getenv).Env)
	if dir == "" {
		return ""
	}
	return filepath.Join(dir, "config.json")
}

// configPaths returns the configuration files to read: those in named, or else the default file at
// path, if it exists.
func configPaths(named []string, path string) []string {
	if len(named) > 0 {
		return named
	}
	if _, err := os.Lstat(path); path == "" || errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil
	}
	return []string{path}
}

// readSettings reads files, and the *.json files of directories. Later files override earlier
// ones.
func readSettings(paths, names []string) (settings, error) {
	all := settings{}
	for _, p := range paths {
		files, err := configFiles(p)
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			b, err := text.ReadFile(file, flagfile.MaxBytes)
			if err == nil {
				err = all.read(file, b, names)
			}
			if err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// configFiles returns the *.json files in the directory path, sorted by name. If path is not a
// directory, it returns just path.
func configFiles(path string) ([]string, error) {
	st, err := os.Stat(path)
	if err != nil || !st.IsDir() {
		return []string{path}, err
	}

	entries, err := os.ReadDir(path)
	var files []string
	for _, e := range entries {
		if !e.IsDir() && filepath.Ext(e.Name()) == ".json" {
			files = append(files, filepath.Join(path, e.Name()))
		}
	}
	return files, err
}

// read adds the settings in b, the contents of file. If "config show" wrote the file, read skips
// the defaults that the user has not edited.
func (all settings) read(file string, b []byte, names []string) error {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "config" })
	found, err := flagfile.Parse(file, b, names)
	if err != nil {
		return err
	}

	defaults := readShownDefaults(b)
	for _, s := range found {
		if !defaults.has(s.Flag, s.Value) {
			all[s.Flag] = s
		}
	}
	return nil
}

// setJSON sets a flag to the value of its setting.
func setJSON(f *cmdflag.Set, s flagfile.Setting) error {
	repeatable := false
	switch f.Std.Lookup(s.Flag).Value.(type) {
	case *cmdflag.ListValue, cmdflag.ResourcesValue:
		repeatable = true
	case *DataValue:
		if s.Value[0] != '"' { // pass on any JSON other than a string as it is
			return f.SetValue(s.Position(), s.Flag, string(s.Value))
		}
	}

	values, err := s.Texts(repeatable)
	if err != nil {
		return err
	}

	for _, value := range values {
		if err := f.SetValue(s.Position(), s.Flag, value); err != nil {
			return err
		}
	}
	return nil
}

// runConfig checks or shows the configuration of an agent.
func runConfig(e *cmdutil.Env, args []string) (int, error) {
	if len(args) > 0 {
		switch args[0] {
		case "check":
			paths, err := cmdflag.New(cmdutil.NoFlags, nil).Parse(args[1:])
			if err != nil {
				return 0, cmdutil.UsageError{Err: err}
			}
			return checkConfig(e, paths)
		case "show":
			o, err := ParseAgent(args[1:], e.Getenv)
			if err != nil {
				return 0, err
			}
			return cmdutil.ExitOK, e.Write(o.show(e.Getenv))
		case "-h", "-help", "--help":
			return 0, cmdflag.ErrHelp
		}
	}
	return 0, cmdutil.UsageError{Err: errors.New("expected a subcommand: check or show")}
}

// checkConfig prints each invalid setting in the configuration, with its file, line and key. If a
// file can't be parsed or has an unknown key, it returns only that error.
func checkConfig(e *cmdutil.Env, paths []string) (int, error) {
	getenv := e.Getenv
	names := cmdflag.New(Flags, &Options{}).Names()
	if len(paths) > 0 {
		getenv = func(name string) string { // hide SCAGENT_* options, which would override the files
			if slices.ContainsFunc(names, func(flag string) bool { return EnvName(flag) == name }) {
				return ""
			}
			return e.Getenv(name)
		}
	} else {
		if path := getenv(EnvName("config")); path != "" {
			paths = []string{path}
		}
		paths = configPaths(paths, defaultConfigPath(getenv))
	}

	files, err := readSettings(paths, names)
	if err != nil {
		return 0, err
	}

	try := func(files settings) (*Options, error) {
		o, err := files.options(nil, getenv)
		if err != nil {
			return nil, err
		}
		return o, o.checkHost(log.New(io.Discard, "", 0), getenv)
	}

	status := cmdutil.ExitOK
	o, err := files.explained(try)
	for ; err != nil; o, err = files.explained(try) {
		status = e.Fail(err)
		var fault *settingError
		if !errors.As(err, &fault) {
			break
		}
		delete(files, fault.flag) // to find the next mistake
	}

	if err == nil {
		for _, warning := range o.warnings() {
			e.Warn("%s", warning)
		}
	}

	switch {
	case status != cmdutil.ExitOK:
		return status, nil
	case len(paths) == 0:
		return cmdutil.ExitOK, e.Write(fmt.Sprintf("there is no configuration file at %s, so an agent would start with the defaults\n", cmp.Or(defaultConfigPath(getenv), "-")))
	}
	return cmdutil.ExitOK, e.Write(fmt.Sprintf("an agent would start with %s\n", printable.Text(strings.Join(paths, ", "))))
}

// checkHost returns an error if an agent with these options could not start on this host.
func (o *Options) checkHost(logger *log.Logger, getenv func(string) string) error {
	cfg, err := agentConfig(o, logger)
	if err != nil {
		return err
	}
	if cfg.SecretFile, cfg.Open, err = o.secretSource(getenv).Choose(); err != nil {
		return err
	}
	return withSecretRemedy(cfg.CheckHost(), cfg.SecretFile)
}
