package jobflags

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/flagfile"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/filename"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// optionsFile is the file of -options.
type optionsFile struct {
	path   string      // empty without -options
	values []FlagValue // the file's values that the command line doesn't override
	line   typedLine
}

// FlagValue is one value of a flag.
type FlagValue struct{ Flag, Text string }

// sets reports whether the file has given a flag a value.
func (file *optionsFile) sets(flag string) bool {
	return slices.ContainsFunc(file.values, func(v FlagValue) bool { return v.Flag == flag })
}

// isInConfigDir reports whether the file is in or below ~/.config/scagent, where only the user would
// have put it. The file itself may be a symbolic link, as tools for dotfiles create them.
func (file *optionsFile) isInConfigDir() bool {
	home, _ := os.UserHomeDir() // on error, configs is a relative path and is rejected below
	configs := cmp.Or(os.Getenv("XDG_CONFIG_HOME"), filepath.Join(home, ".config"))
	if !filepath.IsAbs(configs) {
		return false
	}

	configDir, err := filetree.RealPath(filepath.Join(configs, "scagent"))
	if err != nil {
		return false
	}

	dir, _ := filepath.Split(file.path)
	dir, err = filetree.RealPath(cmp.Or(dir, "."))
	return err == nil && filename.WithinOnHost(dir, configDir)
}

// OptionsFlag defines -options.
func (o *Job) OptionsFlag(f *cmdflag.Set) {
	f.Text(new(string), "options", "read options from `FILE`, a JSON object whose keys are flag names, such as {\"reuse\": true, \"in\": [\"lib\"]}. Flags on the command line override the file, but repeatable flags add to it. Local paths may start with ~/. If the file uses environment variables, or paths outside the current directory, a warning lists them; a file in ~/.config/scagent gets no warning about variables. The file cannot choose the agent or the pool")
	f.Preset = func(args []string) error { return o.preset.load(f, args) }
}

// load sets the flags from the file of -options, if args name one.
func (file *optionsFile) load(f *cmdflag.Set, args []string) error {
	line, isValid := scanLine(f, args)
	paths := line.values["options"]
	switch {
	case !isValid || len(paths) == 0: // Parse will report an invalid command line
		return nil
	case len(paths) > 1:
		return errors.New("-options can be given only once")
	case paths[0] == "":
		return errors.New("-options is empty: expected the name of a JSON file")
	}

	file.path = paths[0]
	file.line = line
	if err := file.apply(f); err != nil {
		return fmt.Errorf("-options: %w", err)
	}

	check := f.Finish
	f.Finish = func(operands []string) error {
		forgetSwitchedOff(f)
		if err := check(operands); err != nil { // the error may be about a flag from the file
			return fmt.Errorf("with -options %s: %w", paths[0], err)
		}
		return nil
	}
	return nil
}

func (file *optionsFile) apply(f *cmdflag.Set) error {
	content, err := text.ReadFile(file.path, flagfile.MaxBytes)
	if err != nil {
		return err
	}

	settings, err := flagfile.Parse(file.path, content, append(f.Names(), "cache-dir")) // applySetting explains that key
	if err != nil {
		return err
	}

	for _, s := range settings {
		if err := file.applySetting(f, s); err != nil {
			return err
		}
	}
	return nil
}

func (file *optionsFile) applySetting(f *cmdflag.Set, s flagfile.Setting) error {
	switch {
	case s.Flag == "options":
		return fmt.Errorf("%s: an options file can't include another one; hint: copy its keys into this file", s.Position())
	case s.Flag == "cache-dir" && f.Std.Lookup(s.Flag) == nil:
		return fmt.Errorf("%s: map and calls of functions have no cache directories; hint: use this key only with submit", s.Position())
	case choosesPool(s.Flag):
		return fmt.Errorf("%s: an options file can't choose the agent or the pool; hint: pass -%s on the command line", s.Position(), s.Flag)
	}

	values, err := s.Texts(slices.Contains(repeatableFlags, s.Flag))
	if err != nil {
		return err
	}
	if s.Flag == "on" && len(values) == 0 && !file.line.overrides(s.Flag, "") {
		return fmt.Errorf("%s: the list is empty; hint: list at least one host, or remove the key", s.Position())
	}

	for _, value := range values {
		value, err := expandHome(s.Flag, value)
		if err != nil {
			return fmt.Errorf("%s: can't expand ~/: %w", s.Position(), err)
		}
		if file.line.overrides(s.Flag, value) {
			continue
		}

		file.values = append(file.values, FlagValue{s.Flag, value})
		if err := f.SetValue(s.Position(), s.Flag, value); err != nil {
			return err
		}
	}
	return nil
}

// choosesPool reports whether a flag selects the agent or the pool. An options file may not set
// such flags, because a file from a cloned repository could otherwise send the job to strangers.
func choosesPool(name string) bool {
	local := cmdflag.New((*agentcmd.LocalOptions).Define, &agentcmd.LocalOptions{})
	return name == "addr" || local.Std.Lookup(name) != nil
}

// forgetSwitchedOff marks boolean flags that are false as not given, so that they don't conflict
// with other flags.
func forgetSwitchedOff(f *cmdflag.Set) {
	for _, name := range f.Names() {
		isOn, isSwitch := f.Std.Lookup(name).Value.(*cmdflag.BoolValue)
		if isSwitch && !bool(*isOn) && name != "bar" { // -bar is on by default, on a terminal
			f.Forget(name)
		}
	}
}
