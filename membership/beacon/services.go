package beacon

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Every 3 s, each sc-discovery host sends a "map of services" to the same group and port as the
// announcements. A map is a JSON datagram that is valid for 7.5 s:
//
//	{"ID":{"id":"ID","name":"worker","data":{...},"available":true},...}
//
// A host that only listens sends an empty map. A beacon without Keys reads the maps, and Externals
// returns their services. These hosts aren't reported to OnStranger, because they can't be joined.
// An id belongs to the address that sent it first, until that address falls silent. A beacon keeps
// at most 1,000 services, and reads at most 1,000 maps a second.
//
// A node without Keys also sends a map of its own Services, one for each role, with the id
// ROLE:NODE. It adds "scagent":"NODE" to each service, which makes other nodes ignore it. The node
// sends maps for the first 10 s after it starts, and for a minute after it receives any map from an
// sc-discovery host, even an empty one. A network without such hosts therefore carries maps only
// just after a node starts, and a network with them carries one small datagram per node every 3 s.
// A node's map is at most 1,400 bytes long, and data that doesn't fit is omitted. If a beacon can't
// receive, other hosts see its services only for the first 17 s.

// MaxMapBytes is the maximum size of a received map of services.
const MaxMapBytes = 8 << 10

const (
	maxSentMapBytes = 1400 // avoids IP fragmentation
	maxServiceText  = 256  // maximum length of an id or name, in bytes
)

// Service is an entry that a node announces to hosts that use sc-discovery. A node has one for each
// of its roles.
type Service struct {
	Name      string          // the role
	Data      json.RawMessage // any JSON; nil is {}
	Available bool
}

// wireService is a value in a map of services. sc-discovery reads only the first four fields.
type wireService struct {
	ID        string          `json:"id"`
	Name      string          `json:"name"`
	Data      json.RawMessage `json:"data"`
	Available bool            `json:"available"`
	Scagent   string          `json:"scagent,omitempty"` // id of the sending node; empty for other hosts
}

// isMap distinguishes a map of services from an announcement.
func isMap(b []byte) bool { return len(b) > 0 && b[0] == '{' }

// encodeMap returns the datagram for the services of a node. It omits their data if the datagram would be too long.
func encodeMap(node string, services []Service) ([]byte, error) {
	all := make(map[string]*wireService, len(services))
	for _, s := range services {
		w := &wireService{ID: s.Name + ":" + node, Name: s.Name, Data: s.Data, Available: s.Available, Scagent: node}
		if len(w.Data) == 0 || len(w.Data) > maxSentMapBytes {
			w.Data = json.RawMessage("{}")
		}
		all[w.ID] = w
	}

	b, err := json.Marshal(all)
	if err != nil || len(b) > maxSentMapBytes {
		for _, w := range all {
			w.Data = json.RawMessage("{}")
		}
		b, err = json.Marshal(all)
	}

	if err == nil && len(b) > maxSentMapBytes {
		err = fmt.Errorf("the services take %d bytes without their data, and the limit is %d", len(b), maxSentMapBytes)
	}
	return b, err
}

var errNotMap = errors.New("not a map of services")

// decodeMap decodes a map of services. It returns the services of sc-discovery hosts, without their address, and
// whether such a host sent the map. If one service is invalid, it returns an error.
func decodeMap(b []byte) (all []External, external bool, err error) {
	if len(b) > MaxMapBytes || !isMap(b) || !utf8.Valid(b) {
		return nil, false, errNotMap
	}

	var m map[string]*wireService
	if json.Unmarshal(b, &m) != nil {
		return nil, false, errNotMap
	}

	for id, s := range m {
		switch {
		case s == nil || !isServiceText(id) || !isServiceText(s.Name):
			return nil, false, errNotMap
		case s.Scagent != "":
			continue
		case len(s.Data) == 0:
			s.Data = json.RawMessage("{}")
		}
		all = append(all, External{ID: id, Name: s.Name, Data: s.Data, Available: s.Available})
	}
	return all, len(all) > 0 || len(m) == 0, nil
}

func isServiceText(s string) bool {
	return s != "" && len(s) <= maxServiceText && !strings.ContainsFunc(s, unicode.IsControl)
}
