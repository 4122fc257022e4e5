package io.skep.network.floating;

import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import io.skep.linux.LinuxSockets;
import io.skep.network.kernel.Netlink;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Sends and receives the election messages for one address on one interface. */
final class ArpSocket implements Closeable {
    /** More than the socket's buffer holds. The limit keeps a flood from delaying a renewal. */
    private static final int BATCH_MAX = 1024;

    private final InetAddress address;

    private final String macAddress;
    private final int descriptor;

    ArpSocket(FloatingLink link) throws IOException {
        this.address = link.address();
        this.macAddress = link.macAddress();
        try {
            this.descriptor = LinuxSockets.packetSocket(link.index(), ArpFrames.ETHER_TYPE);
        } catch (LinuxException e) {
            throw new LinuxException("failed to open an ARP socket on " + link.name(), e.errno());
        }
    }

    void send(ElectionMessage message) throws IOException {
        try {
            LinuxSockets.send(descriptor, ArpFrames.encode(message, address));
        } catch (LinuxException e) {
            // A full transmit queue is ordinary packet loss.
            if (e.errno() != LinuxException.ENOBUFS) {
                throw new LinuxException("failed to send an ARP request", e.errno());
            }
        }
    }

    /** Returns the waiting messages of other hosts, without blocking. */
    List<ElectionMessage> receive() throws IOException {
        List<ElectionMessage> messages = new ArrayList<>();
        for (int i = 0; i < BATCH_MAX; i++) {
            Optional<byte[]> frame = LinuxSockets.receiveNow(descriptor, ArpFrames.FRAME_BYTES);
            if (frame.isEmpty()) {
                break;
            }
            ArpFrames.decode(frame.get(), address)
                    .filter(message -> !message.macAddress().equals(macAddress))
                    .ifPresent(messages::add);
        }
        if (messages.stream().anyMatch(message -> message.type() == ElectionMessage.MessageType.IN_USE)) {
            // A host with two interfaces on the LAN responds to its own probes, and may gain one at any time.
            Set<String> own = ownMacAddresses();
            messages.removeIf(message -> own.contains(message.macAddress()));
        }
        return messages;
    }

    private static Set<String> ownMacAddresses() throws IOException {
        try (Netlink netlink = Netlink.open()) {
            return netlink.links().stream().map(Netlink.Link::macAddress).collect(Collectors.toSet());
        }
    }

    /** Waits for a frame. Call it on a platform thread, because it blocks in poll(2). */
    void await(long timeoutMillis) throws IOException {
        LinuxSockets.awaitReadable(new int[] {descriptor}, Math.clamp(timeoutMillis, 0, Integer.MAX_VALUE));
    }

    @Override
    public void close() throws IOException {
        LinuxFiles.close(descriptor);
    }
}
