package io.skep.network;

import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerRecord;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;

/**
 * A legacy link ({@code --link}) between two containers on the default bridge. It gives the linking container an
 * /etc/hosts entry and environment variables.
 *
 * @param name path of the link, such as /web/db
 * @param linked the linked container
 * @param address IP address of the linked container
 */
public record LegacyLink(String name, ContainerRecord linked, String address) {
    private static final Set<String> VARIABLES_LEFT_OUT = Set.of("HOME", "PATH");

    private record Port(int number, String protocol) {
        static Port of(String text) {
            String[] parts = text.split("[-/]", -1);
            return new Port(Integer.parseInt(parts[0]), text.contains("/") ? parts[parts.length - 1] : "tcp");
        }
    }

    /**
     * Returns the stored form of a link, such as /mysql:/web/db.
     *
     * @param asked a name, optionally followed by a colon and an alias
     * @param to name of the linked container
     * @param container name of the linking container
     */
    public static String canonicalForm(String asked, String to, String container) {
        String alias = asked.substring(Math.max(asked.lastIndexOf(':'), asked.lastIndexOf('/')) + 1);
        return "/" + to + ":/" + container + "/" + alias;
    }

    /** Returns the name of the linked container. */
    public static String target(String link) {
        int colon = link.indexOf(':');
        String name = colon < 0 ? link : link.substring(0, colon);
        return name.startsWith("/") ? name.substring(1) : name;
    }

    private String alias() {
        return name.substring(name.lastIndexOf('/') + 1);
    }

    /** Returns the host names of the linked container. */
    Set<String> names() {
        Set<String> names = new LinkedHashSet<>();
        names.add(alias());
        names.add(linked.getConfig().getHostname());
        names.add(linked.getName());
        return names;
    }

    List<String> environment() {
        Config config = linked.getConfig();
        String prefix = alias().toUpperCase(Locale.ROOT).replace('-', '_');
        Set<Port> ports = new TreeSet<>(Comparator.comparingInt(Port::number).thenComparing(Port::protocol));
        config.getExposedPortsList().forEach(each -> ports.add(Port.of(each)));
        List<String> variables = new ArrayList<>();
        variables.add(prefix + "_NAME=" + name);
        for (Port port : ports) {
            String url = port.protocol() + "://" + address + ":" + port.number();
            if (variables.size() == 1) {
                variables.add(prefix + "_PORT=" + url);
            }
            String own =
                    prefix + "_PORT_" + port.number() + "_" + port.protocol().toUpperCase(Locale.ROOT);
            variables.add(own + "=" + url);
            variables.add(own + "_ADDR=" + address);
            variables.add(own + "_PORT=" + port.number());
            variables.add(own + "_PROTO=" + port.protocol());
            int last = port.number();
            while (ports.contains(new Port(last + 1, port.protocol()))) {
                last++;
            }
            if (last > port.number() + 1 && !ports.contains(new Port(port.number() - 1, port.protocol()))) {
                variables.add(own + "_START=" + url);
                variables.add(own + "_PORT_START=" + port.number());
                variables.add(own + "_END=" + port.protocol() + "://" + address + ":" + last);
                variables.add(own + "_PORT_END=" + last);
            }
        }
        for (String variable : config.getEnvList()) {
            int equals = variable.indexOf('=');
            if (equals > 0 && !VARIABLES_LEFT_OUT.contains(variable.substring(0, equals))) {
                variables.add(prefix + "_ENV_" + variable);
            }
        }
        return variables;
    }
}
