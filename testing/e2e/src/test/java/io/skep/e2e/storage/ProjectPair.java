package io.skep.e2e.storage;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.storage.ProjectRound.Form;
import io.skep.e2e.storage.ProjectRound.Repository;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/** The cluster of {@link ProjectCampaign}. Its project appends each row to a volume and then to a host path. */
final class ProjectPair implements AutoCloseable {
    static final Duration SETTLING = Duration.ofMinutes(3);

    private static final String PROJECT = """
            services:
              web:
                image: ledger:0
                command: httpd -f -h /www
                stop_signal: SIGKILL
                restart: unless-stopped
                ports: ["8081:80"]
                volumes: ["data:/data", "./files:/files", "./add:/www/cgi-bin/add:ro"]
            volumes: {data: {}}
            """;
    private static final String ADD = """
            #!/bin/sh -e
            for file in /data/volume-rows /files/path-rows; do echo "<$QUERY_STRING>" >>$file; sync $file ${file%/*}; done
            printf 'Content-Type: text/plain\\r\\n\\r\\n%s\\n' "$QUERY_STRING"
            """;

    final ProjectMachines machines = new ProjectMachines("pfault");
    private final boolean witness;
    private boolean hasRepository;

    ProjectPair(boolean witness) {
        this.witness = witness;
    }

    boolean hasWitness() {
        return witness;
    }

    LabHost home() {
        return machines.lab.host(1);
    }

    LabHost standby() {
        return machines.lab.host(2);
    }

    /** Returns a manager of the whole cluster. */
    LabHost manager() {
        return Await.untilMatches(
                        "a manager answers",
                        SETTLING,
                        () -> machines.lab.hosts().stream()
                                .filter(host -> !machines.swarm.nodes(host).isEmpty())
                                .toList(),
                        found -> !found.isEmpty())
                .getFirst();
    }

    /**
     * Gives the machines their roles, and protects the project. A takeover of an earlier round has changed the roles.
     */
    void prepare(ProjectRound round) throws IOException {

        if (machines.lab.hosts().isEmpty()) {
            form();
        }
        if (!witness) {
            setRole(home(), "manager", round.form() != Form.STANDBY_MANAGES);
            setRole(standby(), "manager", round.form() != Form.HOME_MANAGES);
            setRole(home(), "worker", round.form() == Form.STANDBY_MANAGES);
            setRole(standby(), "worker", round.form() == Form.HOME_MANAGES);
        }
        configureBackups(round);
        String protect = "skep app protect ledger -y "
                + switch (round.form()) {
                    case HOME_MANAGES -> "--password-file ../password";
                    case STANDBY_MANAGES, BOTH_MANAGE -> "";
                    case WITNESS -> "--accept-loss 1h";
                };
        String verdict = machines.sh(manager(), protect)
                .lines()
                .filter(line -> line.startsWith("If a node is lost"))
                .findFirst()
                .orElse("");
        ProjectTrial.require(
                verdict.contains(witness ? "survives, loses" : "survives after a command"),
                "the verdict is: " + verdict);
    }

    private void configureBackups(ProjectRound round) {
        if (round.repository() != Repository.NO_REPOSITORY) {
            machines.sh(
                    manager(),
                    "skep app policy %s approved; skep backup configure --yes --every 0 --password-file ../password --repository %s/repository-%d"
                            .formatted(
                                    standby().name(),
                                    round.repository() == Repository.BOTH_REACH ? machines.lab.state() : machines.apps,
                                    round.seed()));
        } else if (hasRepository) {
            machines.sh(manager(), "skep backup configure --disable --yes");
        }
        hasRepository = round.repository() != Repository.NO_REPOSITORY;
    }

    /** Backs up as the round says, if it has a repository. */
    void backUp(ProjectRound round) {
        if (!hasRepository) {
            return;
        }
        String files = machines.apps + "/ledger/files";
        // A standby that does not reach the repository fails to save its settings.
        String run = round.repository() == Repository.BOTH_REACH
                ? "skep backup run"
                : "skep backup run | grep '/ledger: snapshot'";
        machines.sh(
                home(),
                round.backup() == ProjectRound.Backup.INCOMPLETE
                        ? "skep backup exclude %1$s; %2$s; skep backup include %1$s".formatted(files, run)
                        : run);
    }

    private void form() throws IOException {
        List<LabHost> hosts = machines.start(witness ? 3 : 2);
        LabHost first = witness ? hosts.getLast() : home();
        machines.swarm.init(first);
        hosts.stream().filter(host -> host != first).forEach(host -> machines.swarm.join(host, "worker"));
        if (witness) {
            first.docker("node", "update", "--availability=drain", first.name()).expect();
        }
        home().load(machines.lab.image());
        Files.writeString(machines.lab.state().resolve("compose.yaml"), PROJECT);
        Files.writeString(machines.lab.state().resolve("add"), ADD);
        machines.sh(
                home(),
                "docker tag bb:1 ledger:0; mkdir ledger; cd ledger; cp ../../{compose.yaml,add} .; chmod +x add; compose up -d; sync -f .");
        Await.untilPrints(() -> first.skep("app", "ls"), "ledger");
    }

    private void setRole(LabHost host, String role, boolean wanted) {
        if (wanted) {
            Await.untilSucceeds(() -> manager().docker("node", "update", "--role", role, host.name()));
            Await.untilMatches(
                    host.name() + " is a " + role,
                    SETTLING,
                    () -> host.docker("info", "--format={{.Swarm.ControlAvailable}}")
                            .out()
                            .strip(),
                    String.valueOf(role.equals("manager"))::equals);
            Await.untilMatches(
                    host.name() + " has its Raft role",
                    SETTLING,
                    () -> machines.swarm.node(manager(), host),
                    state ->
                            state.matches(role.equals("manager") ? "Ready Active (Leader|Reachable)" : "Ready Active"));
        }
    }

    /** Returns when the machines are in one cluster again. */
    void awaitWhole() {
        Await.untilMatches(
                "all nodes are ready",
                SETTLING,
                () -> List.copyOf(machines.lab.hosts().stream()
                        .map(machines.swarm::nodes)
                        .filter(nodes -> !nodes.isEmpty())
                        .distinct()
                        .toList()),
                views -> views.size() == 1 && isWhole(views.getFirst()));
    }

    private boolean isWhole(Map<String, String> nodes) {
        return nodes.size() == machines.lab.hosts().size()
                && nodes.values().stream()
                        .allMatch(state -> state.startsWith("Ready") && !state.endsWith("Unreachable"));
    }

    Shell.Result copyNow(LabHost manager) {
        return manager.skep("volume", "replicate", "ledger_data", "--now");
    }

    @Override
    public void close() {
        machines.close();
    }
}
