package io.skep.e2e.lab;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** Allocates /24 subnets of 10.200.0.0/14 that no other lab uses, in this JVM or another. */
final class LabSubnets {
    private static final int COUNT = 1024;

    /** A lock on byte N reserves subnet N until this JVM exits. */
    private static final FileChannel RESERVATIONS = open(Path.of("/run/skep-lab-subnets"));

    private static int next;

    private LabSubnets() {}

    /** Returns the first three octets of a free subnet. */
    static synchronized String allocate() {
        while (next < COUNT) {
            int index = next++;
            String net = "10." + (200 + index / 256) + "." + index % 256;
            if (reserve(index) && !isRouted(net)) {
                return net;
            }
        }
        throw new AssertionError("all lab subnets in 10.200.0.0/14 are in use; see ip route");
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
