package io.skep.e2e.stack;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.common.json.JsonView;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;

/**
 * The state of the project {@code shop}, as its containers and a client report it. No Compose command is involved.
 *
 * @param facts the version, settings and data of each service that serves, under names such as {@code web version}
 * @param starts for each of those services, a value that changes with each start
 * @param settled whether no container is on its way to serving; this and the following hold only for Docker Engine
 * @param crashing whether a service fails at each start
 * @param exited whether a restart policy has restarted a container
 */
record ShopState(
        Map<String, String> facts, Map<String, String> starts, boolean settled, boolean crashing, boolean exited) {
    static final ShopState EMPTY = new ShopState(Map.of(), Map.of(), true, false, false);
    static final String DIRECTORY = "the project's ./files";
    static final String FILE = "web file";
    static final String WITH_EDIT = "with the edited file";

    private static final Set<String> SERVICES = Set.of("web", "db", "worker");

    static ShopState observe(ComposeSeat seat, String project) {
        Map<String, String> facts = new TreeMap<>();
        Map<String, String> starts = new TreeMap<>();
        boolean starting = false;
        boolean waiting = false;
        boolean crashing = false;
        boolean exited = false;
        for (LabHost host : seat.hosts()) {
            for (JsonView listed : get(host, "/containers/json").list()) {
                JsonView container = get(host, "/containers/" + listed.text("Id") + "/json");
                exited |= container.number("RestartCount") > 0;
                // Status 75 asks for one restart.
                if (container.flag("State", "Restarting")
                        && container.number("State", "ExitCode") == 1
                        && container.number("RestartCount") > 1) {
                    crashing = true;
                    continue;
                }
                String service = listed.text("Command").replaceFirst(".* ", "");
                if (!SERVICES.contains(service)) {
                    facts.put("the command " + listed.text("Command"), "runs");
                    starting = true;
                    continue;
                }
                Map<String, String> report = report(host, listed.text("Id"));
                String start = report.remove("start");
                if (start != null) {
                    starts.put(service, start);
                    report.forEach((name, value) ->
                            facts.merge(service + " " + name, value, (one, other) -> one + " and " + other));
                    starting |= container.text("State", "Health", "Status").equals("starting");
                } else if (report.containsKey("waiting")) {
                    waiting = true;
                } else {
                    starting = true;
                }
            }
        }
        facts.put("the answer", seat.answer(Duration.ofSeconds(1)));
        facts.put(
                DIRECTORY,
                Shell.run(
                                "sh",
                                "-c",
                                "cd \"$0\"/files && grep -r . . | sort | xargs",
                                seat.directory(project).toString())
                        .out()
                        .strip());
        return new ShopState(facts, starts, !starting && !(waiting && starts.containsKey("db")), crashing, exited);
    }

    /** Returns the facts, and for each service that also served before, whether it has restarted. */
    Map<String, String> since(ShopState before) {
        Map<String, String> all = new TreeMap<>(facts);
        starts.forEach((service, start) -> {
            if (before.starts.containsKey(service)) {
                all.put(service + " restarted", String.valueOf(!start.equals(before.starts.get(service))));
            }
        });
        if (!Objects.equals(facts.get(FILE), before.facts.get(FILE))) {
            all.replace("web restarted", WITH_EDIT);
        }
        return all;
    }

    private static Map<String, String> report(LabHost host, String container) {
        Map<String, String> report = new HashMap<>();
        Shell.Result result = host.docker("exec", container, "app", "report");
        if (result.status() == 0) {
            result.lines().stream()
                    .map(line -> line.split("=", 2))
                    .filter(pair -> pair.length == 2)
                    .forEach(pair -> report.put(pair[0], pair[1]));
        }
        return report;
    }

    private static JsonView get(LabHost host, String path) {
        try {
            return JsonView.read(host.api()
                    .send("GET", path, "", Shell.COMMAND_TIMEOUT)
                    .body()
                    .getBytes(UTF_8));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
