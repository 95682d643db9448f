package wire

// IsLaterSpec reports whether a spec needs a later release, or is damaged. It reads only the numbers
// of the fields.
func IsLaterSpec(spec []byte) bool {
	d := decoder{b: spec}
	if version := d.u8(); version != specVersion {
		return true
	}

	for len(d.b) > 0 {
		field := d.u8()
		d.bytes()
		if d.bad || field > lastRequiredField && field < fieldOptional {
			return true
		}
	}
	return false
}
