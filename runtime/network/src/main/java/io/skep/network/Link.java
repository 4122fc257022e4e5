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
 * What a container at the default bridge is told of another one there that it is linked to: a line of its hosts, and
 * variables.
 *
 * @param name what the other one is to the container, such as /web/db
 * @param to the other one
 * @param address of the other one
 */
public record Link(String name, ContainerRecord to, String address) {
    private static final Set<String> VARIABLES_LEFT_OUT = Set.of("HOME", "PATH");

    private record Port(int number, String protocol) {
        static Port of(String text) {
            String[] parts = text.split("[-/]", -1);
            return new Port(Integer.parseInt(parts[0]), text.contains("/") ? parts[parts.length - 1] : "tcp");
        }
    }

    /**
     * Returns a link in the form that it is kept in, such as /mysql:/web/db.
     *
     * @param asked a name, maybe with a colon and an alias
     * @param to name of the container that is linked to
     * @param container name of the one that is told
     */
    public static String kept(String asked, String to, String container) {
        String alias = asked.substring(Math.max(asked.lastIndexOf(':'), asked.lastIndexOf('/')) + 1);
        return "/" + to + ":/" + container + "/" + alias;
    }

    /** Returns the name of the container that a link leads to. */
    public static String target(String link) {
        int colon = link.indexOf(':');
        String name = colon < 0 ? link : link.substring(0, colon);
        return name.startsWith("/") ? name.substring(1) : name;
    }

    private String alias() {
        return name.substring(name.lastIndexOf('/') + 1);
    }

    /** Returns the names under which the other one is reached. */
    Set<String> names() {
        Set<String> names = new LinkedHashSet<>();
        names.add(alias());
        names.add(to.getConfig().getHostname());
        names.add(to.getName());
        return names;
    }

    List<String> environment() {
        Config config = to.getConfig();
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
