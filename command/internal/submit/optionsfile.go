package submit

import (
	"errors"
	"fmt"
	"slices"

	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/flagfile"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// OptionsFlag defines -options.
func OptionsFlag(f *cmdflag.Set) {
	f.Text(new(string), "options", "read options from `FILE`, a JSON object whose keys are flags, such as {\"reuse\": true, \"in\": [\"lib\"]}. The command line wins, and adds to lists. The file cannot choose the agent or the pool")
	f.Preset = func(args []string) error { return presetFromFile(f, args) }
}

// presetFromFile sets the flags from the file of -options, if args name one.
func presetFromFile(f *cmdflag.Set, args []string) error {
	line, isValid := scanLine(f, args)
	paths := line.values["options"]
	switch {
	case !isValid || len(paths) == 0: // Parse explains an invalid line
		return nil
	case len(paths) > 1:
		return errors.New("-options occurs twice; want one file")
	case paths[0] == "":
		return errors.New("-options is empty; want a file with a JSON object")
	}

	if err := applyFile(f, paths[0], line); err != nil {
		return fmt.Errorf("-options: %w", err)
	}

	check := f.Finish
	f.Finish = func(operands []string) error {
		forgetSwitchedOff(f)
		if err := check(operands); err != nil { // it may name a flag that the user has not typed
			return fmt.Errorf("with -options %s: %w", paths[0], err)
		}
		return nil
	}
	return nil
}

func applyFile(f *cmdflag.Set, path string, line typedLine) error {
	content, err := text.ReadFile(path, flagfile.MaxBytes)
	if err != nil {
		return err
	}

	settings, err := flagfile.Parse(path, content, f.Names())
	if err != nil {
		return err
	}

	for _, s := range settings {
		if err := applySetting(f, s, line); err != nil {
			return err
		}
	}
	return nil
}

func applySetting(f *cmdflag.Set, s flagfile.Setting, line typedLine) error {
	switch {
	case s.Flag == "options":
		return fmt.Errorf("%s: a file cannot include another; copy its keys", s.Position())
	case choosesPool(s.Flag):
		return fmt.Errorf("%s: a file cannot choose the agent or the pool; give -%s on the command line", s.Position(), s.Flag)
	}

	values, err := s.Texts(slices.Contains(repeatableFlags, s.Flag))
	if err != nil {
		return err
	}

	for _, value := range values {
		if line.overrides(s.Flag, value) {
			continue
		}
		if err := f.SetValue(s.Position(), s.Flag, value); err != nil {
			return err
		}
	}
	return nil
}

// choosesPool reports whether a flag decides who gets the job. A file from a repository must not send it to strangers.
func choosesPool(name string) bool {
	local := cmdflag.New((*agentcmd.LocalOptions).Define, &agentcmd.LocalOptions{})
	return name == "addr" || local.Std.Lookup(name) != nil
}

// forgetSwitchedOff keeps switches that are false from excluding other flags.
func forgetSwitchedOff(f *cmdflag.Set) {
	for _, name := range f.Names() {
		isOn, isSwitch := f.Std.Lookup(name).Value.(*cmdflag.BoolValue)
		if isSwitch && !bool(*isOn) && name != "bar" { // -bar is on by default, on a terminal
			f.Forget(name)
		}
	}
}
