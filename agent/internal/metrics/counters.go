package metrics

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
)

// counter is one number that the agent reports twice: in the counters of "scagent info", and as a Prometheus metric. It
// may be a gauge.
type counter struct {
	name  string // of the metric
	kind  prometheus.ValueType
	value uint64
	help  string // if empty, only "scagent info" shows it; a more detailed metric replaces it

	// The counters of a group share the name, and differ in labelValue. Both are empty for other counters.
	label, labelValue string
}

func count(name string, value uint64, help string) counter {
	return counter{name: name, kind: prometheus.CounterValue, value: value, help: help}
}

func gauge(name string, value uint64, help string) counter {
	return counter{name: name, kind: prometheus.GaugeValue, value: value, help: help}
}

// group returns one counter for each key of counts. They share a metric name, and the key is the
// value of label.
func group[K comparable](name, label string, counts map[K]uint64, help string) (list []counter) {
	for k, n := range counts {
		c := count(name, n, help)
		c.label = label
		c.labelValue = fmt.Sprint(k)
		list = append(list, c)
	}
	return list
}

// Counters returns the counters that "scagent info" shows, by name. For a counter with a label, the
// label's value is appended to the name.
func (p *Parts) Counters() map[string]uint64 {
	all := map[string]uint64{}
	for _, c := range p.counters() {
		if c.label != "" {
			c.name += "_" + c.labelValue
		}
		all[c.name] = c.value
	}
	return all
}

func (p *Parts) counters() []counter {
	port := p.Conns.Port.Stats()
	gossip := p.Conns.Pool.Stats()
	links := p.Hub.Stats()
	events := p.Bus.Stats()

	list := []counter{
		gauge("links", uint64(links.Links), "Links that are up, that of this node to itself included."),
		count("links_accepted", links.Accepted, "Links that other nodes opened."),
		count("links_dialed", links.Dialed, "Links that this node opened."),
		count("links_refused", links.Refused, "Connections that did not become links."),
		count("links_malformed", links.Malformed, "Links closed because of invalid frames."),
		count("links_forbidden", links.Forbidden, "Links closed because the other node sent frames that its certificate does not allow."),
		count("http_refused", p.Public.Refused.Load(), "Requests from other hosts that were refused for lack of rights."),
		count("http_crowded", p.Public.Crowded.Load(), "HTTP connections closed because there were too many."),
		count("api_refused", p.APIRefused.Load(), "Requests to the local API that were refused."),
		count("gossip_packets_in", gossip.PacketsIn, "Packets of gossip received."),
		count("gossip_packets_out", gossip.PacketsOut, "Packets of gossip sent."),
		count("gossip_joins", gossip.Joins, "Addresses that answered a join."),
		count("gossip_join_errors", gossip.JoinErrors, "Addresses that did not answer a join."),
		count("gossip_messages_bad", p.Conns.BadMessages.Load(), "Gossip messages that were malformed or of an unknown type."),
		count("documents_fetched", gossip.DocumentsFetched, "Documents about members that were fetched."),
		count("document_fetch_errors", gossip.DocumentFetchErrors, "Documents about members that could not be fetched."),
		count("events_sent_to_all", events.SentToAll, "Events sent to all members."),
		count("events_sent", events.SentDirect, "Events sent to some members."),
		count("events_received", events.Received, "Events received from other members."),
		count("events_missed", events.Missed, "Events of other members that could not be fetched any more."),
		count("event_fetches", events.Pulls, "Requests for events that were missing."),
		count("event_fetch_errors", events.PullErrors, "Requests for missing events that failed."),
		count("events_malformed", events.Malformed, "Malformed messages about events."),
		count("port_packets_dropped", port.PacketsDropped, "Packets dropped because they arrived faster than the agent read them."),
		count("port_accept_errors", port.AcceptErrors, "Connections that could not be accepted."),
	}

	list = append(list, taskCounters(p.Master.Stats())...)
	list = append(list, group("port_connections", "kind", port.Sorted, "Connections to the node's port, by protocol.")...)
	list = append(list, group("port_refused", "reason", port.Refused, "Connections to the node's port that were refused.")...)
	list = append(list, group("port_packets_refused", "reason", port.PacketsRefused, "Packets to the node's port that were refused.")...)
	list = append(list, group("gossip_refused", "reason", withAllGossipReasons(gossip.Refused), "Gossip that was refused or dropped.")...)
	list = append(list, group("fallbacks", "reason", p.Fallbacks.Counts(), "Decisions to send or write everything, and not only a difference.")...)

	if p.Socket != nil {
		list = append(list, count("api_refused_peers", p.Socket.Refused(), "Connections to the API's socket from users that may not use it."))
	}

	if p.Conns.Relay != nil {
		s := p.Conns.Relay.Stats()
		list = append(list,
			gauge("relay_clients", uint64(s.Clients), "Members that stay connected to this relay."),
			gauge("relay_pairs", uint64(s.Pairs), "Pairs of connections that this relay joins now."),
			count("relay_joined", s.Joined, "Pairs of connections that this relay has joined."),
			count("relay_bytes", s.Bytes, "Bytes that this relay has carried between joined connections."),
			count("relay_packets", s.Delivered, "Packets of gossip that this relay has delivered."),
			count("relay_packets_dropped", s.Dropped, "Packets of gossip that this relay has dropped."),
		)
	}

	if hooks := p.Hooks.Hooks(); hooks != nil {
		s := hooks.Stats()
		list = append(list,
			count("hook_runs", s.Runs, "Commands that hooks have run."),
			count("hook_runs_failed", s.Failed, "Commands of hooks that failed."),
			count("hook_runs_timed_out", s.TimedOut, "Commands of hooks that ran for too long."),
			count("hook_events_missed", s.Missed, "Events for which no hook ran, because too many were waiting."),
			count("hook_requests_busy", s.Busy, "Requests that no hook answered, because too many were waiting."),
			count("hook_output_dropped_bytes", s.Dropped, "Bytes of output of hooks that were dropped."),
		)
	}

	if p.Beacon != nil {
		s := p.Beacon.Stats()
		refused := s.OffLink + s.Malformed + s.Version + s.Foreign + s.Unsigned + s.Conflicts + s.NoAddress + s.Replayed + s.Limited
		list = append(list,
			count("beacon_sent", s.Sent, "Multicast announcements sent."),
			count("beacon_received", s.Received, "Multicast announcements received."),
			count("beacon_strangers", s.Strangers, "Multicast announcements of nodes that were not in the pool."),
			count("beacon_send_errors", s.SendErrors, "Multicast announcements that could not be sent."),
			count("beacon_refused", refused, "Multicast announcements that were refused."),
		)
	}
	return list
}
