package io.skep.engine.runtime;

import io.skep.common.EngineException;
import io.skep.linux.SearchPath;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Selects and loads the AppArmor profiles of containers, if the kernel supports them. A container runs under a profile
 * that the user has loaded, or under Docker's default profile, which keeps its name because both engines may share a
 * host.
 *
 * <p>With no-new-privileges, a crun that has a profile of its own cannot leave it, and stacks the container's on it.
 * The label is then {@code crun//&PROFILE}, which Docker's profile does not accept as a peer, so the processes could
 * not signal each other. Such containers get the same rules under the name {@value #STACKED}, which Docker never
 * replaces.
 *
 * @param enabled the file that says whether AppArmor is enabled
 * @param profiles the file that lists the loaded profiles
 * @param parser the binary that loads profiles
 */
public record AppArmor(Path enabled, Path profiles, Path parser) {
    public static final AppArmor OF_HOST = new AppArmor(
            Path.of("/sys/module/apparmor/parameters/enabled"),
            Path.of("/sys/kernel/security/apparmor/profiles"),
            Path.of("/sbin/apparmor_parser"));
    static final String DEFAULT = "docker-default";
    static final String STACKED = "skep-default";

    private static final Logger LOG = LoggerFactory.getLogger(AppArmor.class);

    /** Restrictions that apply regardless of a container's capabilities. */
    private static final String RULES = """
            network,
            # Also through socketcall, whose arguments seccomp cannot see.
            deny network alg,
            capability,
            file,
            umount,

            signal (receive) peer=unconfined,
            signal (receive) peer=runc,
            signal (receive) peer=crun,

            deny mount,

            # Of /proc only what belongs to processes and the settings of shared memory may be written.
            deny @{PROC}/* w,
            deny @{PROC}/{[^1-9/],[^1-9/][^0-9/],[^1-9s/][^0-9y/][^0-9s/],[^1-9/][^0-9/][^0-9/][^0-9/]*}/** w,
            deny @{PROC}/sys/[^k]** w,
            deny @{PROC}/sys/kernel/{?,??,[^s][^h][^m]**} w,
            deny @{PROC}/sysrq-trigger rwklx,
            deny @{PROC}/kcore rwklx,

            # Of /sys only control groups may be written.
            deny /sys/[^f]*/** wklx,
            deny /sys/f[^s]*/** wklx,
            deny /sys/fs/[^c]*/** wklx,
            deny /sys/fs/c[^g]*/** wklx,
            deny /sys/fs/cg[^r]*/** wklx,
            deny /sys/firmware/** rwklx,
            deny /sys/devices/virtual/powercap/** rwklx,
            deny /sys/kernel/security/** rwklx,
            }
            """;

    public boolean isUsable() {
        try {
            return Files.exists(parser) && Files.readString(enabled).startsWith("Y");
        } catch (IOException e) {
            return false;
        }
    }

    /**
     * Returns a container's profile, or an empty string if AppArmor is unavailable.
     *
     * @param requested a profile name, or empty
     */
    public String profile(String requested, boolean privileged) {
        if (!isUsable()) {
            if (requested.isEmpty() || requested.equals(SecurityOptions.UNCONFINED)) {
                return "";
            }
            throw EngineException.invalid(
                    "cannot use AppArmor profile \"" + requested + "\": AppArmor is not enabled on this host");
        }
        return !requested.isEmpty() ? requested : privileged ? SecurityOptions.UNCONFINED : DEFAULT;
    }

    /** Returns the profile to use in the place of {@code profile} for a container with no-new-privileges. */
    public String withoutNewPrivileges(String profile, String runtime) {
        try {
            // Any runtime but runc may be crun under another name.
            return profile.equals(DEFAULT) && !runtime.equals(Runtimes.RUNC) && isLoaded(Runtimes.CRUN)
                    ? STACKED
                    : profile;
        } catch (IOException e) {
            LOG.debug("failed to list the AppArmor profiles: {}", e.getMessage());
            return profile;
        }
    }

    /**
     * Ensures that a profile is loaded before a container starts. Loads a default profile, which may have been
     * unloaded; any other missing profile is an error.
     */
    public void require(String profile) throws IOException {
        if (profile.isEmpty() || profile.equals(SecurityOptions.UNCONFINED) || isLoaded(profile)) {
            return;
        }
        if (!profile.equals(DEFAULT) && !profile.equals(STACKED)) {
            throw EngineException.invalid(
                    "AppArmor profile \"" + profile + "\" is not loaded on this host: load it with apparmor_parser");
        }
        load(profile);
    }

    /**
     * Replaces the default profiles that an earlier version loaded, for running containers too. Where Docker is
     * installed, its profile is left to it.
     */
    public void refresh() {
        if (!isUsable()) {
            return;
        }
        for (String profile : SearchPath.find("dockerd").isEmpty() ? List.of(DEFAULT, STACKED) : List.of(STACKED)) {
            try {
                if (isLoaded(profile)) {
                    load(profile);
                }
            } catch (IOException e) {
                LOG.warn("failed to update the AppArmor profile {}: {}", profile, e.getMessage());
            }
        }
    }

    private void load(String profile) throws IOException {
        Process process = new ProcessBuilder(parser.toString(), "-Kr")
                .redirectErrorStream(true)
                .start();
        try (OutputStream to = process.getOutputStream()) {
            to.write(text(profile, Path.of("/etc/apparmor.d")).getBytes(StandardCharsets.UTF_8));
        }
        String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (process.onExit().join().exitValue() != 0) {
            throw new IOException("failed to load AppArmor profile " + profile + ": " + said.strip());
        }
    }

    private boolean isLoaded(String profile) throws IOException {
        try (var lines = Files.lines(profiles)) {
            return lines.anyMatch(line -> line.startsWith(profile + " ("));
        }
    }

    /**
     * Returns the default rules as a profile of that name.
     *
     * @param directory the host's AppArmor include directory
     */
    public static String text(String profile, Path directory) {
        // Under ABIs after 4.0, the rule "network" does not include unix sockets.
        String abi = Files.exists(directory.resolve("abi/3.0")) ? "abi <abi/3.0>,\n" : "";
        return abi
                + included(directory, "tunables/global").orElse("@{PROC}=/proc/")
                + "\nprofile " + profile + " flags=(attach_disconnected,mediate_deleted) {\n"
                + included(directory, "abstractions/base").orElse("") + "\n" + peerRules() + RULES;
    }

    /** Containers that share a PID namespace may have either profile. The kernel sorts a stack by name. */
    private static String peerRules() {
        StringBuilder rules = new StringBuilder();
        for (String peer : List.of(DEFAULT, STACKED, "crun//&" + DEFAULT, "crun//&" + STACKED)) {
            rules.append("signal (send,receive) peer=\"").append(peer).append("\",\n");
            rules.append("ptrace (trace,tracedby,read,readby) peer=\"")
                    .append(peer)
                    .append("\",\n");
        }
        return rules.toString();
    }

    private static Optional<String> included(Path directory, String name) {
        return Files.exists(directory.resolve(name)) ? Optional.of("#include <" + name + ">") : Optional.empty();
    }
}
