package io.skep.control.access;

import io.skep.common.container.Capabilities;
import io.skep.common.text.EditDistance;
import io.skep.control.model.HostOptionLabel;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The values of {@code --allow}: {@code KIND:NAME}, {@code environment} or {@code privileged}. */
public final class Grants {
    private static final List<String> KINDS = Stream.concat(
                    HostOptionPolicy.KINDS.keySet().stream(),
                    Stream.of(
                            "capability",
                            "config",
                            "device",
                            "image",
                            "log-driver",
                            "mount",
                            "name",
                            "network",
                            "port",
                            "secret",
                            "share",
                            "sysctl",
                            "ulimit",
                            "volume",
                            "volume-driver"))
            .sorted()
            .toList();
    private static final Pattern REPOSITORY = Pattern.compile("[a-z0-9*][a-z0-9._/*-]*|sha256:[0-9a-f*]+");
    private static final Pattern SHARE = Pattern.compile("\\*|[^/]+:/.*");

    /** The parameters that the kernel keeps per namespace; the runtime rejects all others. */
    private static final Pattern SYSCTL = Pattern.compile("\\*|(net|fs\\.mqueue)\\.[\\w./*-]+"
            + "|kernel\\.(\\*|domainname|msg(max|mnb|mni|\\*)|sem|shm(all|max|mni|_rmid_forced|\\*))");

    private Grants() {}

    /**
     * Validates a grant and returns the form in which it is stored.
     *
     * @throws IllegalArgumentException when it could never have an effect; the message says what is expected
     */
    public static String validated(String grant) {
        if (grant.equals(CallerPermissions.ENVIRONMENT) || grant.equals(HostOptionPolicy.PRIVILEGED)) {
            return grant;
        }
        int colon = grant.indexOf(':');
        String kind = grant.substring(0, Math.max(0, colon));
        String name = grant.substring(colon + 1);
        require(
                KINDS.contains(kind) && !name.isEmpty(),
                "expected " + CallerPermissions.ENVIRONMENT + ", " + HostOptionPolicy.PRIVILEGED
                        + ", or KIND:NAME where KIND is one of " + String.join(", ", KINDS));
        HostOptionLabel option = HostOptionPolicy.KINDS.get(kind);
        if (option != null) {
            return kind + ":" + HostOptionPolicy.validated(option, name);
        }
        switch (kind) {
            case "capability" -> {
                name = Capabilities.canonical(name);
                require(
                        name.equals(Capabilities.ALL) || Capabilities.KNOWN.contains(name),
                        "unknown capability" + suggestion(name, Capabilities.KNOWN));
                name = name.equals(Capabilities.ALL) ? "ALL" : name;
            }
            case "image" -> {
                name = RegistryAddresses.withoutLoopback(name);
                require(
                        REPOSITORY.matcher(name).matches(),
                        "expected a repository of the cluster registry without tag or digest, such as image:blog/app"
                                + " or image:blog/*");
            }
            case "mount" ->
                require(
                        name.startsWith("/") && MountPolicy.isLiteralPath(name),
                        "expected an absolute path without .. or templates");
            case "port" -> require(PortGrant.parse(name) != null, PortGrant.EXPECTED);
            case "share" ->
                require(SHARE.matcher(name).matches(), "expected SERVER:/PATH, such as share:nas.home:/films");
            case "sysctl" ->
                require(
                        SYSCTL.matcher(name).matches(),
                        "expected a namespaced kernel parameter without a value, such as sysctl:net.core.somaxconn");
            case "ulimit" -> {
                name = name.toLowerCase(Locale.ROOT);
                require(UlimitPolicy.KNOWN.contains(name), "unknown ulimit" + suggestion(name, UlimitPolicy.KNOWN));
            }
            default -> {
                // The name of an object or plugin, which may be created later.
            }
        }
        return kind + ":" + name;
    }

    private static String suggestion(String name, Collection<String> known) {
        return "; did you mean " + EditDistance.closest(name, known.stream()) + "?";
    }

    private static void require(boolean valid, String expected) {
        if (!valid) {
            throw new IllegalArgumentException(expected);
        }
    }

    /** Returns the end of a denial, which names the missing grant. */
    static String hint(String kind, String name) {
        return "; an administrator can grant it with --allow " + kind + ":" + name;
    }
}
