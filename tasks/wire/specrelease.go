package wire

import "github.com/scagent/scagent/tasks/store/release"

// fieldNeeds has the fields of a spec that a master of an older release would reject, or must not ignore.
var fieldNeeds = [256]release.Need{
	fieldNeed:      {Release: release.Three, For: "resources"},
	fieldUsesSlot:  {Release: release.Three, For: "the number of the slot"},
	fieldShip:      {Release: release.Three, For: "a shipped program"},
	fieldJobInputs: {Release: release.Three, For: "files of another job"},
	fieldSetup:     {Release: release.Four, For: "a setup"},
	fieldImage:     {Release: release.Four, For: "an image"},

	fieldCheckpoint:  {Release: release.Five, For: "a checkpoint"},
	fieldCallee:      {Release: release.Five, For: "a function in Python or Node.js"},
	fieldOutputsTemp: {Release: release.Five, For: "files that stay on their worker"},
	fieldKeepFailed:  {Release: release.Five, For: "keeping the directory of a failed task"},

	fieldSetupTimeout: {Release: release.Five, For: "a timeout of the setup"},
	fieldSetupCopy:    {Release: release.Five, For: "a plain copy of the setup"},
	fieldOwnHome:      {Release: release.Five, For: "a home of its own"},
	fieldEntrypoint:   {Release: release.Five, For: "the entrypoint of an image"},
	fieldMounts:       {Release: release.Five, For: "a mount"},
	fieldSecretEnv:    {Release: release.Five, For: "a secret variable"},
	fieldTerminal:     {Release: release.Five, For: "a terminal"},
}

// SpecNeed returns the oldest release whose master can run a spec. It reads only the numbers of the fields. A spec that
// this program cannot read needs a later release.
func SpecNeed(spec []byte) (need release.Need) {
	unknown := release.Need{Release: release.This + 1, For: "an unknown kind of task"}

	d := decoder{b: spec}
	if version := d.u8(); version != specVersion {
		return unknown
	}

	for len(d.b) > 0 {
		field := d.u8()
		d.bytes()

		isUnknown := field > fieldArguments && field < fieldOptional && fieldNeeds[field].Release == release.Any
		if d.bad || isUnknown {
			return unknown
		}
		need = need.Max(fieldNeeds[field])
	}
	return need
}
