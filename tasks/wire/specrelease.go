package wire

import "github.com/scagent/scagent/tasks/store/release"

// SpecNeed returns the oldest release whose master can run a spec. It reads only the numbers of the fields. A spec that
// this program cannot read needs a later release.
func SpecNeed(spec []byte) (need release.Need) {
	unknown := release.Need{Release: release.Current + 1, For: "an unknown kind of task"}

	d := decoder{b: spec}
	if version := d.u8(); version != specVersion {
		return unknown
	}

	for len(d.b) > 0 {
		field := d.u8()
		d.bytes()

		feature := release.InSpec(field)
		isUnknown := field > fieldArguments && field < fieldOptional && feature == nil
		if d.bad || isUnknown {
			return unknown
		}
		need = need.Max(feature.Need())
	}
	return need
}
