package io.skep.e2e.lab;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** Allocates /24 subnets of 10.200.0.0/14 and TCP ports that no other lab uses, in this JVM or another. */
public final class LabAddresses {
    private static final int COUNT = 1024;

    /** Below the ephemeral range and {@link HttpLoad}'s client ports, so no outgoing connection takes one. */
    private static final int FIRST_PORT = 4000;

    private static final int PORTS = 1000;

    /** A lock on byte N reserves subnet or port N until this JVM exits. */
    private static final FileChannel RESERVATIONS = open(Path.of("/run/skep-lab-subnets"));

    private static int next;
    private static int nextPort = FIRST_PORT;

    private LabAddresses() {}

    /** Returns the first three octets of a free subnet. */
    public static synchronized String allocateSubnet() {
        while (next < COUNT) {
            int index = next++;
            String net = "10." + (200 + index / 256) + "." + index % 256;
            if (reserve(index) && !isRouted(net)) {
                return net;
            }
        }
        throw new AssertionError("all lab subnets in 10.200.0.0/14 are in use; see ip route");
    }

    /** Returns a TCP port that is free on all addresses of this machine. */
    public static synchronized int allocatePort() {
        while (nextPort < FIRST_PORT + PORTS) {
            int port = nextPort++;
            if (reserve(port) && isFree(port)) {
                return port;
            }
        }
        throw new AssertionError("all lab ports from " + FIRST_PORT + " are in use; see ss -tln");
    }

    private static boolean isFree(int port) {
        try (Socket socket = new Socket()) {
            socket.bind(new InetSocketAddress(port));
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    /** A killed test run leaves its lab and its route behind. */
    private static boolean isRouted(String net) {
        return !Shell.run("ip", "route", "show", "root", net + ".0/24").expect().isEmpty();
    }

    private static boolean reserve(int index) {
        try {
            return RESERVATIONS.tryLock(index, 1, false) != null;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static FileChannel open(Path file) {
        try {
            return FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
