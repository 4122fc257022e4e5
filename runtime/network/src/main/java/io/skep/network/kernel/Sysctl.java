package io.skep.network.kernel;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/**
 * The desired value of a network sysctl. Its methods apply to the network namespace of the calling thread. A sysctl
 * that does not exist, as on a kernel without IPv6, needs no value.
 *
 * @param name below {@code /proc/sys/net}, such as {@code ipv4/ip_forward}
 */
public record Sysctl(String name, String value) {
    private static final Path NET = Path.of("/proc/sys/net");

    public boolean isSet() throws IOException {
        try {
            return KernelFiles.read(NET.resolve(name)).equals(value);
        } catch (NoSuchFileException e) {
            return true;
        }
    }

    /** Sets the value; returns whether it changed. */
    public boolean set() throws IOException {
        if (isSet()) {
            return false;
        }
        Files.writeString(NET.resolve(name), value);
        return true;
    }

    @Override
    public String toString() {
        return "net." + name.replace('/', '.');
    }
}
