package port

import (
	"context"
	"net"
	"net/netip"
)

// AlsoAccept accepts TCP connections on a second port of the same address, until stop or Close is
// called. That is enough for another node to join through that port, and the join tells it which
// port this node announces.
func (p *Port) AlsoAccept(number uint16) (stop func(), err error) {
	tcp, packets, err := p.config.openSockets(p.ctx, netip.AddrPortFrom(p.Addr().Addr(), number).String())
	if err != nil {
		return nil, err
	}
	packets.Close() // packets at this port are for an agent that has stopped

	p.mu.Lock()
	defer p.mu.Unlock()

	if p.ctx.Err() != nil {
		tcp.Close()
		return nil, net.ErrClosed
	}

	forget := context.AfterFunc(p.ctx, func() { tcp.Close() })
	p.wg.Go(func() { p.accept(tcp) })
	return func() {
		forget()
		tcp.Close()
	}, nil
}
