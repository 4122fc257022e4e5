package io.skep.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.ClientRequests;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.parallel.ResourceLock;

/**
 * Runs the docker CLI's cluster commands against Skep and Docker Swarm, and requires the same exit status, output and
 * errors. Intentional differences are not covered.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
// The subclass uses the same host names.
@ResourceLock("twins")
class OperationsTest {
    private static final String CREATE = "service create --detach --quiet --no-resolve-image --name subject ";
    private static final String SLEEPER = " bb:1 sh -c 'trap \"exit 0\" TERM; while :; do sleep 3600 & wait $!; done'";

    private final Instant start = Instant.now();
    private ComparisonClusters twins;

    @BeforeAll
    void open() {
        twins = new ComparisonClusters(cli());
    }

    /** Returns the docker CLI under test. */
    String cli() {
        return "docker";
    }

    @AfterAll
    void close() {
        twins.close();
    }

    /** The API tests check Skep against the same expectations. */
    @Test
    @Order(1)
    void clientRequestExpectationsMatchDocker() throws IOException {
        ClientRequests.check(twins.dockerWorker().api());
    }

    @Test
    @Order(1)
    void commandsOutsideSwarm() {
        for (String line :
                List.of("node ls", "service ls", "swarm join-token worker", "secret ls", "config ls", "swarm ca")) {
            twins.assertBothFail("This node is not a swarm manager", line);
        }
        twins.assertBothFail("This node is not part of a swarm", "swarm leave");
        twins.assertBothPrint(
                "inactive false", "info --format '{{.Swarm.LocalNodeState}} {{.Swarm.ControlAvailable}}'");
        twins.assertBothFail("advertise address must be", "swarm init --advertise-addr nonsense");
        twins.assertBothFail("advertise address must be", "swarm init --advertise-addr 300.1.1.1");
        twins.assertBothFail(
                "only active, pause and drain", "swarm init --advertise-addr {net}.1 --availability sleepy");
        twins.assertBothFail(
                "is too small for pool: 8",
                "swarm init --advertise-addr {net}.1 --default-addr-pool 10.1.0.0/16"
                        + " --default-addr-pool-mask-length 8");
        twins.assertBothFail(
                "subnet size is out of range: 30",
                "swarm init --advertise-addr {net}.1 --default-addr-pool 10.1.0.0/16"
                        + " --default-addr-pool-mask-length 30");
        twins.assertBothFail("Datapath port number is not", "swarm init --advertise-addr {net}.1 --data-path-port 80");
    }

    @Test
    @Order(2)
    void initAppliesFlags() {
        assertThat(twins.assertSameResult("swarm init --advertise-addr {net}.1 --availability pause --cert-expiry 48h"
                                + " --dispatcher-heartbeat 7s --task-history-limit 3 --default-addr-pool 10.30.0.0/16"
                                + " --default-addr-pool-mask-length 26 --data-path-port 7777 --snapshot-interval 5000"
                                + " --max-snapshots 1 --autolock")
                        .expect())
                .contains("docker swarm join --token {token} {net}.1:2377", "provide the following key", "{key}");
        assertThat(twins.assertSameResult("info --format '{{json .Swarm.Cluster.Spec}}'")
                        .expect())
                .contains("\"NodeCertExpiry\":172800000000000", "\"AutoLockManagers\":true");
        twins.assertBothPrint(
                "[10.30.0.0/16] 26 7777 false {net}.1 [{{id} {net}.1:2377}]",
                "info --format '{{with .Swarm}}{{with .Cluster}}{{.DefaultAddrPool}} {{.SubnetSize}}"
                        + " {{.DataPathPort}} {{.RootRotationInProgress}}{{end}} {{.NodeAddr}} {{.RemoteManagers}}{{end}}'");
        twins.assertBothFail("already part of a swarm", "swarm init");
        twins.assertBothFail("already part of a swarm", "swarm join --token SWMTKN-1-x {net}.1:2377");
        twins.assertBothPrint("Swarm updated.", "swarm update --autolock=false");
        twins.assertBothFail("Use `--force` to ignore this message", "swarm leave");
        twins.assertBothPrint("Node left the swarm.", "swarm leave --force");
        twins.assertSameResult("swarm init --advertise-addr eth0").expect();
        twins.assertBothPrint("Node left the swarm.", "swarm leave --force");
    }

    @Test
    @Order(3)
    void tokensAndSettings() {
        twins.assertSameResult("swarm init --advertise-addr {net}.1 --availability drain")
                .expect();
        assertThat(twins.assertSameResult("swarm join-token worker").expect())
                .contains("swarm join --token {token} {net}.1:2377");
        assertThat(twins.assertSameResult("swarm join-token manager").expect()).contains("To add a manager");
        twins.assertBothFail("unknown role clown", "swarm join-token clown");
        twins.assertSameResult("swarm join-token --rotate worker").expect();
        assertThat(twins.assertSameResult(2, "swarm join --token SWMTKN-1-bad {net}.1:2377")
                        .expectFailure())
                .contains("invalid join token");
        twins.assertSameResult("swarm update --task-history-limit 2 --dispatcher-heartbeat 6s")
                .expect();
        twins.assertBothFail("minimum certificate expiry time is: 1h0m0s", "swarm update --cert-expiry 10m");
        twins.assertBothPrint(
                "2 6s",
                "info --format '{{with .Swarm.Cluster.Spec}}{{.Orchestration.TaskHistoryRetentionLimit}}"
                        + " {{.Dispatcher.HeartbeatPeriod}}{{end}}'");
        assertThat(twins.assertSameResult("swarm update --autolock=true").expect())
                .contains("{key}");
        twins.assertBothPrint("{key}", "swarm unlock-key -q");
        twins.assertBothPrint("{key}", "swarm unlock-key --rotate -q");
        twins.assertBothFail("swarm is not locked", "swarm unlock");
        twins.assertSameResult("swarm update --autolock=false").expect();
        assertThat(twins.assertSameResult("swarm unlock-key").out()
                        + twins.assertSameResult("swarm unlock-key").err())
                .contains("no unlock key is set");
        // The root CAs differ, so only the format is checked.
        assertThat(twins.skep().docker("swarm", "ca").expect())
                .startsWith("-----BEGIN CERTIFICATE-----")
                .endsWith("-----END CERTIFICATE-----");
        twins.assertBothFail("requires the `--rotate` flag", "swarm ca --cert-expiry 2h");
    }

    @Test
    @Order(4)
    void nodes() {
        twins.join();
        twins.assertBothPrint(
                "{host}2 Ready Active  20.10.24+dfsg1 Ready",
                "node ls --filter role=worker --format"
                        + " '{{.Hostname}} {{.Status}} {{.Availability}} {{.ManagerStatus}} {{.EngineVersion}} {{.TLSStatus}}'");
        twins.assertBothPrint("{host}1\n{host}2", "node ls --filter name={host} --format {{.Hostname}}");
        for (String line : List.of("node ls", "service ls", "node inspect self")) {
            assertThat(twins.assertSameResult(2, line).expectFailure())
                    .contains("Worker nodes can't be used to view or modify");
        }
        twins.assertBothFail("Invalid role filter: 'clown'", "node ls --filter role=clown");
        twins.assertBothFail("invalid filter 'colour'", "node ls --filter colour=red");
        twins.assertSameResult("node update --label-add disk=ssd --label-add empty {host}2")
                .expect();
        twins.assertBothPrint("{host}2", "node ls --filter node.label=disk=ssd --format {{.Hostname}}");
        twins.assertBothPrint("{host}2", "node ls --filter node.label=disk --format {{.Hostname}}");
        twins.assertBothPrint("", "node ls --filter node.label=disk=tape --format {{.Hostname}}");
        twins.assertBothPrint("", "node ls --filter label=disk=ssd --format {{.Hostname}}");
        twins.assertSameResult("node update --label-rm disk {host}2").expect();
        twins.assertBothFail("key disk doesn't exist in node's labels", "node update --label-rm disk {host}2");
        twins.assertBothPrint(
                "{\"Labels\":{\"empty\":\"\"},\"Role\":\"worker\",\"Availability\":\"active\"} ready {net}.2 {x86_64 linux}",
                "node inspect {host}2 --format"
                        + " '{{json .Spec}} {{.Status.State}} {{.Status.Addr}} {{.Description.Platform}}'");
        twins.assertBothPrint(
                "manager drain true reachable {net}.1:2377",
                "node inspect self --format '{{.Spec.Role}} {{.Spec.Availability}} {{.ManagerStatus.Leader}}"
                        + " {{.ManagerStatus.Reachability}} {{.ManagerStatus.Addr}}'");
        twins.assertBothFail("node nobody not found", "node inspect nobody");
        twins.assertBothFail("node nobody not found", "node rm nobody");
        twins.assertBothFail("node nobody not found", "node promote nobody");
        twins.assertBothFail("invalid Availability: \"sleepy\"", "node update --availability sleepy {host}2");
        twins.assertBothFail("invalid Role: \"king\"", "node update --role king {host}2");
        twins.assertBothFail("attempting to demote the last manager of the swarm", "node demote {host}1");
        twins.assertBothPrint("Node {id} is already a worker.", "node demote {host}2");
        twins.assertBothPrint("Node {id} is already a manager.", "node promote {host}1");
        twins.assertBothFail("is a cluster manager and is a member of the raft cluster", "node rm {host}1");
        twins.assertBothFail("is a cluster manager and is a member of the raft cluster", "node rm --force {host}1");
        twins.assertBothFail("is not down and can't be removed", "node rm {host}2");
        twins.assertSameResult("node ps {host}2").expect();
        twins.assertBothFail("invalid filter 'colour'", "node ps --filter colour=red");
    }

    @Test
    @Order(5)
    void rejectsInvalidServices() {
        twins.assertBothFail(
                "name must be valid as a DNS name component", CREATE.replace("subject", "'bad name'") + "bb:1");
        twins.assertBothFail("\"bb:1:2\" is not a valid repository/tag", CREATE + "bb:1:2");
        twins.assertBothFail("\"UPPER\" is not a valid repository/tag", CREATE + "UPPER");
        twins.assertBothFail("Unknown mode: sometimes", CREATE + "--mode sometimes bb:1");
        twins.assertBothFail("replicas can only be used", CREATE + "--mode global --replicas 2 bb:1");
        twins.assertBothFail(
                "constraint expected one operator from ==, !=", CREATE + "--constraint node.hostname~x bb:1");
        twins.assertBothFail("value '' is invalid", CREATE + "--constraint node.hostname== bb:1");
        twins.assertBothFail("invalid memory value 1048576: Must be at least 4MiB", CREATE + "--limit-memory 1m bb:1");
        twins.assertBothFail("invalid cpu value 1e-07: Must be at least 0.001", CREATE + "--limit-cpu 0.0000001 bb:1");
        twins.assertBothFail(
                "invalid cpu value 1e-07: Must be at least 0.001", CREATE + "--reserve-cpu 0.0000001 bb:1");
        twins.assertBothFail("invalid RestartCondition: \"maybe\"", CREATE + "--restart-condition maybe bb:1");
        twins.assertBothFail("restart-delay cannot be negative", CREATE + "--restart-delay -1s bb:1");
        twins.assertBothFail("update-delay cannot be negative", CREATE + "--update-delay -1s bb:1");
        twins.assertBothFail("update-monitor cannot be negative", CREATE + "--update-monitor -2s bb:1");
        twins.assertBothFail("unrecognized update order sideways", CREATE + "--update-order sideways bb:1");
        twins.assertBothFail("unrecognized update failure action shrug", CREATE + "--update-failure-action shrug bb:1");
        twins.assertBothFail("cannot be less than 0 or bigger than 1", CREATE + "--update-max-failure-ratio 2 bb:1");
        twins.assertBothFail("can't be used with dnsrr mode", CREATE + "--publish 80:80 --endpoint-mode dnsrr bb:1");
        twins.assertBothFail("duplicate published ports", CREATE + "--publish 8080:80 --publish 8080:81 bb:1");
        twins.assertBothFail("invalid resolution mode: \"magic\"", CREATE + "--endpoint-mode magic bb:1");
        twins.assertBothFail("invalid MountType: \"magic\"", CREATE + "--mount type=magic,target=/x bb:1");
        twins.assertBothFail(
                "invalid MountPropagation: \"x\"",
                CREATE + "--mount type=bind,source=/a,target=/b,bind-propagation=x bb:1");
        twins.assertBothFail(
                "duplicate mount point: /x", CREATE + "--mount type=tmpfs,target=/x --mount type=tmpfs,target=/x bb:1");
        twins.assertBothFail("network none-such not found", CREATE + "--network none-such bb:1");
        twins.assertBothFail("secret not found: none-such", CREATE + "--secret none-such bb:1");
        twins.assertBothFail("config not found: none-such", CREATE + "--config none-such bb:1");
        twins.assertBothFail(
                "Interval in HealthConfig cannot be less than 1ms",
                CREATE + "--health-interval 1us --health-cmd x bb:1");
        twins.assertBothFail(
                "Retries in HealthConfig cannot be negative", CREATE + "--health-retries -1 --health-cmd x bb:1");
        twins.assertBothFail("not supported for jobs", CREATE + "--mode replicated-job --update-parallelism 2 bb:1");
        twins.assertBothPrint("", "service ls -q");
        for (String verb : List.of("rm", "inspect", "ps", "logs", "update", "rollback")) {
            twins.assertBothFail("_nothing_", "service " + verb + " _nothing_");
        }
        twins.assertBothFail("service _nothing_ not found", "service scale _nothing_=1");
        twins.assertBothFail("scale specifier '_nothing_'", "service scale _nothing_");
        twins.assertBothFail("invalid filter 'colour'", "service ls --filter colour=red");
    }

    @Test
    @Order(6)
    void secretsConfigsAndNetworks() {
        for (String kind : List.of("secret", "config")) {
            twins.assertBothFail("only 64 [a-zA-Z0-9-_.] characters allowed", kind + " create bad/name /etc/passwd");
            twins.assertBothPrint("{id}", kind + " create one /etc/hostname");
            twins.assertBothFail(kind + " one already exists", kind + " create one /etc/hostname");
            twins.assertBothPrint("{id}", kind + " create --label a=b two /etc/hostname");
            twins.assertBothPrint("one\ntwo", kind + " ls --format {{.Name}}");
            twins.assertBothPrint("one", kind + " ls --filter name=on --format {{.Name}}");
            twins.assertBothPrint("two", kind + " ls --filter label=a=b --format {{.Name}}");
            twins.assertBothPrint("", kind + " ls --filter label=a=c --format {{.Name}}");
            twins.assertBothFail("invalid filter 'colour'", kind + " ls --filter colour=red");
            assertThat(twins.assertSameResult(kind + " inspect two --format '{{json .Spec}}'")
                            .expect())
                    .contains("\"Labels\":{\"a\":\"b\"}");
            twins.assertBothFail("not found", kind + " inspect nothing");
            twins.assertBothFail("not found", kind + " rm nothing");
        }
        twins.assertBothPrint("{id}", "network create --driver overlay plain");
        twins.assertBothFail("network with name plain already exists", "network create --driver overlay plain");
        twins.assertBothPrint(
                "{id}",
                "network create --driver overlay --subnet 10.77.0.0/24 --label a=b --attachable --internal special");
        twins.assertBothFail("is already present", "network create --driver overlay --ingress second");
        twins.assertBothPrint(
                "special swarm overlay {default map[] [{10.77.0.0/24  10.77.0.1 map[]}]} true true false map[a:b]",
                "network inspect special --format '{{.Name}} {{.Scope}} {{.Driver}} {{.IPAM}} {{.Attachable}}"
                        + " {{.Internal}} {{.Ingress}} {{.Labels}}'");
        twins.assertBothPrint(
                "overlay {default map[] [{10.0.1.0/24  10.0.1.1 map[]}]}"
                        + " map[com.docker.network.driver.overlay.vxlanid_list:4097]",
                "network inspect plain --format '{{.Driver}} {{.IPAM}} {{.Options}}'");
        twins.assertBothPrint("true", "network inspect ingress --format {{.Ingress}}");
        twins.assertBothPrint(
                "ingress overlay\nplain overlay\nspecial overlay",
                "network ls --filter scope=swarm --format '{{.Name}} {{.Driver}}'");
        twins.assertBothPrint("special", "network ls --filter label=a=b --format {{.Name}}");
        twins.assertBothPrint("plain", "network ls --filter name=plain --format {{.Name}}");
        twins.assertBothFail("invalid filter 'colour'", "network ls --filter colour=red");
        twins.assertBothFail("network nothing not found", "network inspect nothing");
        twins.assertBothPrint("{id}", CREATE + "--network plain --replicas 0 bb:1");
        twins.assertBothFail("is in use by service {id}", "network rm plain");
        twins.assertBothPrint("subject", "service rm subject");
        twins.assertBothPrint("plain\nspecial", "network rm plain special");
    }

    @Test
    @Order(7)
    void aServiceFromCreationToRemoval() {
        Instant created = Instant.now();
        twins.assertBothPrint(
                "{id}",
                "service create --quiet --no-resolve-image --name web --endpoint-mode dnsrr --replicas 2 --label a=b"
                        + " --env A=1 --constraint node.role==worker --secret one --config two"
                        + " bb:1 sh -c 'echo first; echo hello; trap \"exit 0\" TERM; while :; do sleep 3600 & wait $!; done'");
        twins.assertBothPrint(
                "web.1 bb:1 {host}2 Running\nweb.2 bb:1 {host}2 Running",
                "service ps web --format '{{.Name}} {{.Image}} {{.Node}} {{.DesiredState}}{{.Error}}'");
        twins.assertBothPrint(
                "web replicated 2/2 bb:1", "service ls --format '{{.Name}} {{.Mode}} {{.Replicas}} {{.Image}}'");
        twins.assertBothPrint("web.1", "service ps web --filter name=web.1 --format {{.Name}}");
        twins.assertBothPrint("", "service ps web --filter node=self --format {{.Name}}");
        twins.assertBothPrint("", "service ps web --filter desired-state=shutdown --format {{.Name}}");
        twins.assertBothFail("Invalid desired-state filter: 'bogus'", "service ps web --filter desired-state=bogus");
        twins.assertBothPrint("web.2", "node ps {host}2 --filter name=web.2 --format {{.Name}}");
        twins.assertBothPrint("web", "service ls --filter name=we --filter mode=replicated --format {{.Name}}");
        twins.assertBothPrint("web", "service ls --filter label=a=b --format {{.Name}}");
        twins.assertBothPrint("", "service ls --filter mode=global --format {{.Name}}");
        twins.assertSameResult("service inspect web --format '{{json .Spec}} {{json .Endpoint.Ports}}'")
                .expect();
        assertThat(twins.assertSameResult("service inspect --pretty web").expect())
                .contains("Service Mode:\tReplicated", "Endpoint Mode:\tdnsrr");
        twins.awaitOutput("hello\nhello", "service logs --raw --tail 1 web");
        assertThat(twins.skep().docker("service", "logs", "--tail", "1", "web").lines())
                .allMatch(line -> line.matches("web\\.[12]\\.[0-9a-z]{12}@opsk2 {4}\\| hello"));
        twins.assertBothFail("is in use by the following service: web", "secret rm one");
        twins.assertBothFail("is in use by the following service: web", "config rm two");

        twins.assertSameResult(
                        "service update --quiet --env-add B=2 --label-add c=d --limit-memory 64m --update-delay 0s web")
                .expect();
        twins.assertBothPrint(
                "2 {\"a\":\"b\",\"c\":\"d\"} {\"a\":\"b\"} completed update completed",
                "service inspect web --format '{{len .Spec.TaskTemplate.ContainerSpec.Env}} {{json .Spec.Labels}}"
                        + " {{json .PreviousSpec.Labels}} {{.UpdateStatus.State}} {{.UpdateStatus.Message}}'");
        twins.assertBothPrint(
                "web.1 Running\nweb.1 Shutdown\nweb.2 Running\nweb.2 Shutdown",
                "service ps web --format '{{.Name}} {{.DesiredState}}'");
        twins.assertSameResult("service rollback --quiet web").expect();
        twins.assertBothPrint(
                "1 {\"a\":\"b\"} {\"a\":\"b\",\"c\":\"d\"} rollback_completed rollback completed",
                "service inspect web --format '{{len .Spec.TaskTemplate.ContainerSpec.Env}} {{json .Spec.Labels}}"
                        + " {{json .PreviousSpec.Labels}} {{.UpdateStatus.State}} {{.UpdateStatus.Message}}'");
        twins.assertSameResult("service scale --detach web=3").expect();
        twins.awaitOutput("3/3", "service ls --filter name=web --format {{.Replicas}}");
        twins.assertBothFail("repository/tag", "service update --detach --quiet --image BAD web");
        twins.assertBothFail(
                "can't be used with dnsrr mode", "service update --detach --quiet --publish-add 80:80 web");
        twins.assertBothFail("expected one operator", "service update --detach --quiet --constraint-add bad web");
        assertThat(twins.events(created, "--filter type=service --filter service=web"))
                .containsExactly(
                        "service create map[name:web]",
                        "service update map[name:web updatestate.new:updating]",
                        "service update map[name:web updatestate.new:completed updatestate.old:updating]",
                        "service update map[name:web updatestate.new:rollback_started updatestate.old:completed]",
                        "service update map[name:web updatestate.new:rollback_completed"
                                + " updatestate.old:rollback_started]",
                        "service update map[name:web replicas.new:3 replicas.old:2]");
        twins.assertBothPrint("web", "service rm web");
        twins.assertBothPrint("", "service ls -q");
        twins.assertBothPrint("one", "secret rm one");
        twins.assertBothPrint("two", "config rm two");
    }

    @Test
    @Order(8)
    void globalServicesJobsAndPorts() {
        twins.assertBothPrint("{id}", CREATE + "--mode global --endpoint-mode dnsrr" + SLEEPER);
        twins.awaitOutput("subject global 1/1", "service ls --format '{{.Name}} {{.Mode}} {{.Replicas}}'");
        twins.assertBothFail("scale can only be used with replicated", "service scale subject=2");
        twins.assertBothPrint("subject", "service rm subject");
        twins.assertBothPrint("{id}", CREATE + "--mode replicated-job --replicas 2 bb:1 true");
        twins.awaitOutput(
                "subject replicated job 0/2 (2/2 completed)",
                "service ls --format '{{.Name}} {{.Mode}} {{.Replicas}}'");
        twins.assertBothPrint("subject", "service rm subject");
        twins.assertBothPrint("{id}", CREATE + "--publish 8080:80 --constraint node.labels.x==y bb:1");
        twins.assertBothFail(
                "port '8080' is already in use by service 'subject'",
                CREATE.replace("subject", "other") + "--publish 8080:81 bb:1");
        twins.assertBothPrint("subject *:8080->80/tcp", "service ls --format '{{.Name}} {{.Ports}}'");
        twins.awaitOutput(
                "subject.1 Running \"no suitable node (1 node not available for new tasks; scheduling constraints not"
                        + " satisfied on 1 node)\"",
                "service ps --no-trunc --format '{{.Name}} {{.DesiredState}} {{.Error}}' subject");
        twins.assertBothPrint("subject", "service rm subject");
    }

    @Test
    @Order(9)
    void engineAndEvents() {
        twins.assertBothPrint(
                "true 1.24 linux amd64",
                "version --format"
                        + " '{{with .Server}}{{ge .APIVersion \"1.51\"}} {{.MinAPIVersion}} {{.Os}} {{.Arch}}{{end}}'");
        twins.assertBothPrint(
                "active true 2 1 linux x86_64 {host}1",
                "info --format '{{with .Swarm}}{{.LocalNodeState}} {{.ControlAvailable}} {{.Nodes}} {{.Managers}}{{end}}"
                        + " {{.OSType}} {{.Architecture}} {{.Name}}'");
        assertThat(twins.skep().docker("info").expect()).contains("Is Manager: true", "Server Version: 0.");
        assertThat(twins.events(start, "--filter type=secret --filter type=config"))
                .contains("secret create map[name:one]", "config create map[name:two]", "secret remove map[name:one]");
        assertThat(twins.events(start, "--filter type=network --filter scope=swarm --filter event=remove"))
                .containsExactly("network remove map[name:plain]", "network remove map[name:special]");
        Instant changed = Instant.now();
        for (String availability : List.of("pause", "drain", "active")) {
            twins.assertBothPrint("{host}2", "node update --availability " + availability + " {host}2");
        }
        assertThat(twins.events(changed, "--filter node={host}2"))
                .contains("node update map[availability.new:drain availability.old:pause name:{host}2]");
    }

    @Test
    @Order(10)
    void aWorkerLeavesAndIsRemoved() {
        assertThat(twins.assertSameResult(2, "swarm leave").expect()).isEqualTo("Node left the swarm.");
        twins.awaitOutput("Down", "node ls --filter role=worker --format {{.Status}}");
        twins.assertBothPrint("{host}2", "node rm {host}2");
        twins.assertBothPrint("{host}1", "node ls --format {{.Hostname}}");
        twins.assertBothFail("node {host}2 not found", "node inspect {host}2");
        twins.assertBothPrint("Node left the swarm.", "swarm leave --force");
    }
}
