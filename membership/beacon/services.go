package beacon

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A map of services is a JSON datagram that sc-discovery sends to the same group and port:
//
//	{"ID":{"id":"ID","name":"worker","data":{...},"available":true},...}
//
// Nodes add "scagent":"NODE" to each of their services. A host that only listens sends an empty map.

// MaxMapBytes is the maximum size of a received map of services.
const MaxMapBytes = 8 << 10

const (
	maxSentMapBytes = 1400 // avoids IP fragmentation
	maxServiceText  = 256  // bytes of an id or name
)

// Service is a service in the sense of sc-discovery. A node has one for each of its roles.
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
