//go:build !linux && !darwin && !freebsd

package home

func socketPeer(int, bool) (peer, error) { return peer{}, errNoPeers }
