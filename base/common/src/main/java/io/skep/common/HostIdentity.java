package io.skep.common;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Map;

/**
 * Lets two processes find out whether they run on one host and see the same directory. Neither the way in which they
 * are connected nor a host name tells that: sockets are forwarded, and disk images are cloned.
 */
public final class HostIdentity {
    private HostIdentity() {}

    /** Identifies this boot of the kernel and the network namespace. Empty on other systems than Linux. */
    public static String ofHost() {
        try {
            return kernelValue("random/boot_id") + "/" + Files.readSymbolicLink(Path.of("/proc/self/ns/net"));
        } catch (IOException _) {
            return "";
        }
    }

    /** Identifies this boot of the kernel. Empty on other systems than Linux. */
    public static String bootId() {
        try {
            return kernelValue("random/boot_id");
        } catch (IOException _) {
            return "";
        }
    }

    /** Returns the host name, or an empty string on other systems than Linux. */
    public static String hostname() {
        try {
            return kernelValue("hostname");
        } catch (IOException _) {
            return "";
        }
    }

    private static String kernelValue(String name) throws IOException {
        return String.join("", Files.readAllLines(Path.of("/proc/sys/kernel", name)));
    }

    /** Returns the device and inode numbers of a directory, or an empty string if it cannot be reached. */
    public static String ofDirectory(String directory) {
        try {
            Map<String, Object> file = Files.readAttributes(Path.of(directory), "unix:dev,ino");
            return file.get("dev") + ":" + file.get("ino");
        } catch (IOException | InvalidPathException | UnsupportedOperationException _) {
            return "";
        }
    }
}
