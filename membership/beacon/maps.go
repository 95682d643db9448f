package beacon

import "time"

// The timing of the maps of services that are exchanged with sc-discovery hosts (see services.go).
const (
	mapInterval     = 3 * time.Second
	mapTTL          = 7500 * time.Millisecond
	mapsAtStart     = 10 * time.Second // how long maps are sent after the start
	mapsAfterReader = time.Minute      // how long maps are sent after an sc-discovery host was heard
)

// sendMap sends this node's services to sc-discovery hosts. Failures are only counted, because Beacon.send logs them.
func (b *Beacon) sendMap(conn Conn) {
	if b.codec.sealed() || b.cfg.Services == nil {
		return
	}

	services := b.cfg.Services()
	if len(services) == 0 {
		return // an empty map would mean that this host only listens
	}

	d, err := encodeMap(b.cfg.Node, services)
	if err == nil {
		err = conn.Send(d)
	}
	if err != nil {
		b.count(&b.stats.SendErrors)
	}
}
