package io.skep.provision.host;

import java.io.IOException;

/**
 * The ssh user's access to a daemon's socket without sudo, which an {@code ssh://} context needs.
 *
 * @param path empty for Docker's default
 * @param group the socket's group; empty if the socket does not exist yet
 * @param excludedUser the user's name if the user may not open the socket; otherwise empty
 */
public record SocketAccess(String path, String group, String excludedUser) {
    public static SocketAccess observe(HostDriver host) throws IOException {
        // On Windows the user is an administrator.
        FactLines lines = new FactLines(host instanceof LinuxHost linux ? linux.run(LinuxScript.socketAccess()) : "");
        return new SocketAccess(lines.text("socket"), lines.text("group"), lines.text("excluded"));
    }

    /** Adds the ssh user to the socket's group, with effect from the next login. */
    public void grant(LinuxHost host) throws IOException {
        // Another group, such as root, may grant more than the socket.
        if (!group.matches("skep|docker")) {
            throw new IOException(excludedUser + " may not open the daemon's socket, whose group is \"" + group
                    + "\"; give the user access to it, or log in as root");
        }
        host.run(LinuxScript.grantSocketAccess(group));
    }
}
