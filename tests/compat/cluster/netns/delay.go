package netns

import (
	"encoding/binary"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// With PACKET_VNET_HDR, this header precedes each frame. It keeps the offloaded checksums and
	// segmentation of a frame valid when the frame is sent again.
	virtioHeaderBytes = 10
	// The fourth byte of a hardware address: a host's own, and the one that leads to the delay line.
	directMark, delayedMark = 0x77, 0x78
	markOffset              = virtioHeaderBytes + 3
	sourceOffset            = virtioHeaderBytes + 6

	maxFrameBytes    = 1 << 17
	maxDelayedFrames = 1 << 14
)

// DelayLine delays packets between sites. It works in user space, because many kernels lack netem.
// The hosts send to a hardware address that nobody has, and the line forwards such frames later.
type DelayLine struct{ network *Network }

type delayedFrame struct {
	bytes []byte
	due   time.Time
}

// NewDelayLine returns a line with this one-way delay, which lasts as long as the test. A network
// can have only one.
func (n *Network) NewDelayLine(delay time.Duration) *DelayLine {
	n.t.Helper()
	port, end := n.bridge+"d", n.bridge+"e"
	ip(n.t, nil, fmt.Sprintf("link add name %s type veth peer name %s", port, end),
		fmt.Sprintf("link set %s master %s up", port, n.bridge), "link set "+end+" up")
	device, err := net.InterfaceByName(end)
	if err != nil {
		n.t.Fatal(err)
	}
	socket, err := openPacketSocket(device)
	if err != nil {
		n.t.Fatalf("a packet socket: %v", err)
	}
	frames := make(chan delayedFrame, maxDelayedFrames)
	var workers sync.WaitGroup
	workers.Go(func() {
		defer close(frames)
		buffer := make([]byte, maxFrameBytes)
		for {
			size, err := socket.Read(buffer)
			if err != nil {
				return
			}
			if size < sourceOffset+len(device.HardwareAddr) || buffer[markOffset] != delayedMark {
				continue
			}
			buffer[markOffset] = directMark
			// The bridge would otherwise learn that the sender is behind this port.
			copy(buffer[sourceOffset:], device.HardwareAddr)
			frames <- delayedFrame{append([]byte(nil), buffer[:size]...), time.Now().Add(delay)}
		}
	})
	workers.Go(func() {
		for frame := range frames {
			<-time.After(time.Until(frame.due))
			_, _ = socket.Write(frame.bytes) // A lost frame is retransmitted by TCP.
		}
	})
	n.t.Cleanup(func() {
		_ = socket.Close()
		workers.Wait()
		ip(n.t, nil, "link delete "+port)
	})
	return &DelayLine{n}
}

func openPacketSocket(device *net.Interface) (*os.File, error) {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	socket := os.NewFile(uintptr(fd), device.Name)
	protocol := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_IP))
	if err = unix.SetsockoptInt(fd, unix.SOL_PACKET, unix.PACKET_VNET_HDR, 1); err == nil {
		err = unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: protocol, Ifindex: device.Index})
	}
	if err != nil {
		_ = socket.Close()
		return nil, err
	}
	return socket, nil
}

// Connect routes all packets between different sites through the line, which also ends their cuts.
func (d *DelayLine) Connect(sites ...[]*Host) {
	d.network.t.Helper()
	for i, site := range sites {
		var routes []string
		for j, other := range sites {
			for _, h := range other {
				if i != j {
					routes = append(routes, neighbour(h, delayedAddress(h)))
				}
			}
		}
		for _, h := range site {
			ip(d.network.t, h, routes...)
		}
	}
}

func delayedAddress(h *Host) string {
	return strings.Replace(h.mac, fmt.Sprintf(":%x:", directMark), fmt.Sprintf(":%x:", delayedMark), 1)
}
