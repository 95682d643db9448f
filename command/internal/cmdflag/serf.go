package cmdflag

import "strings"

// serfFlags has the equivalents of the flags of Serf. The first one that a command has is meant.
var serfFlags = map[string][]string{
	"node":          {"-on NAME", `-where 'name == "NAME"'`, "-name NAME"},
	"tag":           {`-where 'data.KEY == "VALUE"'`, "-data KEY=VALUE"},
	"encrypt":       {"-secret-file FILE"},
	"retry-join":    {"-join ADDRESS"},
	"event-handler": {"-on-event, see: scagent help hooks"},
	"rpc-addr":      {"-addr ADDRESS", "-http ADDRESS"},
}

// equivalent returns what this command has in place of another program's flag, or "".
func (f *Set) equivalent(name string) string {
	if own := f.Others[name]; own != "" {
		return own
	}

	for _, usage := range serfFlags[name] {
		own := usage[1:strings.IndexAny(usage, " ,")]
		if f.Std.Lookup(own) != nil {
			return usage
		}
	}
	return ""
}
