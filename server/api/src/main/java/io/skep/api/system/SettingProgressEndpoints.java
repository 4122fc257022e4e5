package io.skep.api.system;

import com.google.protobuf.ByteString;
import io.skep.api.http.Call;
import io.skep.api.http.Router;
import io.skep.api.json.EnumNames;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.cluster.ClusterRoutes;
import io.skep.apitypes.cluster.PendingChange;
import io.skep.apitypes.cluster.PendingChange.Code;
import io.skep.apitypes.cluster.SettingCalls;
import io.skep.common.json.JsonView;
import io.skep.control.access.login.AppLogins;
import io.skep.control.model.Lookups;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.network.certificate.CertificateWait;
import io.skep.control.network.certificate.ServedCertificates;
import io.skep.control.network.proxy.RouteTable;
import io.skep.manager.ClusterAccess;
import io.skep.node.ClusterSetting;
import io.skep.node.SettingChecks;
import io.skep.node.SettingChecks.Progress;
import io.skep.node.SwarmNode;
import io.skep.operations.ClusterProvider;
import io.skep.operations.NodeRequests;
import io.skep.operations.ParallelCalls;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * {@code /skep/pending/{setting}}: waits until a {@link ClusterSetting} is in effect on every Skep node, and lists the
 * nodes where it is not. For the proxy, it also waits for the certificates that need no ACME order. A Skep extension.
 *
 * <p>This is a request of its own, because a change of the access rules may close the connection that made it. The
 * manager asks the nodes, so nothing is stored.
 */
public final class SettingProgressEndpoints {
    public static final String PATH = SettingCalls.PREFIX;

    private static final Duration WAIT_MAX = Duration.ofSeconds(30);
    private static final Duration LAST_CALL_TIMEOUT = Duration.ofSeconds(2);
    private static final Duration PAUSE = Duration.ofMillis(100);
    private static final Progress UNREACHABLE = Progress.pending("the node is not responding");
    private static final Progress DOWN = Progress.finished("the node is down");
    private static final Map<Progress, Code> CODES = Map.of(UNREACHABLE, Code.NODE_UNREACHABLE, DOWN, Code.NODE_DOWN);

    private final SwarmNode self;
    private final Duration waitMax;

    public SettingProgressEndpoints(SwarmNode self) {
        this(self, WAIT_MAX);
    }

    public SettingProgressEndpoints(SwarmNode self, Duration waitMax) {
        this.self = self;
        this.waitMax = waitMax;
    }

    public void addTo(Router router) {
        router.add(ClusterRoutes.PENDING, call -> pending(setting(call.raw())));
    }

    /** Returns the router that tells a manager the progress of this node. */
    public static Router forManagers(SettingChecks checks) {
        Router router = new Router();
        router.add(SettingCalls.PROGRESS, call -> {
            Progress progress = ownProgress(
                    checks,
                    setting(call.raw()),
                    Cluster.parseFrom(call.raw().body()),
                    call.query().certificates(),
                    call.query().logins());
            return new SettingCalls.NodeProgress(progress.finished(), progress.reason());
        });
        return router;
    }

    /** @param certificates the digest of the certificates that the node should serve; empty if they do not matter */
    private static Progress ownProgress(
            SettingChecks checks, ClusterSetting setting, Cluster wanted, String certificates, String logins) {
        Progress progress = checks.progress(setting, wanted);
        if (progress.equals(Progress.IN_EFFECT) && !logins.isEmpty()) {
            return checks.loginProgress(logins);
        }
        return progress.equals(Progress.IN_EFFECT) && !certificates.isEmpty()
                ? checks.certificateProgress(certificates)
                : progress;
    }

    private static ClusterSetting setting(Call call) {
        String name = call.path("setting");
        return Stream.of(ClusterSetting.values())
                .filter(setting -> EnumNames.lower(setting).equals(name))
                .findFirst()
                .orElseThrow(() -> new ApiException(
                        404, "unknown setting \"" + name + "\": expected access, address, keys, proxy or registry"));
    }

    private PendingChange pending(ClusterSetting setting) throws InterruptedException {
        ClusterAccess cluster = new ClusterProvider(self).cluster();
        List<Node> nodes = cluster.read().nodes().values().stream()
                .filter(setting::appliesTo)
                .sorted(Comparator.comparing(DisplayFormat::name))
                .toList();
        long endNanos = System.nanoTime() + waitMax.toNanos();
        Map<String, CertificateWait> certificates =
                setting == ClusterSetting.PROXY ? awaitCertificates(cluster) : Map.of();
        var results = ParallelCalls.each(
                nodes,
                node -> await(cluster, node.getId(), setting, endNanos),
                Duration.ofNanos(Math.max(0, endNanos - System.nanoTime())).plus(LAST_CALL_TIMEOUT));
        return new PendingChange(
                results.stream()
                        .map(result -> describe(result.target(), result.value().orElse(UNREACHABLE)))
                        .filter(each -> !each.reason().isEmpty())
                        .toList(),
                certificates.entrySet().stream()
                        .map(each -> describe(each.getKey(), each.getValue()))
                        .toList());
    }

    private static PendingChange.Node describe(Node node, Progress progress) {
        return new PendingChange.Node(
                DisplayFormat.name(node),
                progress.reason(),
                CODES.getOrDefault(progress, progress.finished() ? Code.FAILED : Code.APPLYING));
    }

    private static PendingChange.Certificate describe(String name, CertificateWait wait) {
        Code code = switch (wait) {
            case ISSUING -> Code.ISSUING;
            case ORDERING -> Code.ORDERING;
            case FAILED -> Code.FAILED;
        };
        return new PendingChange.Certificate(name, wait.reason(), code);
    }

    /** Leaves half of the time to the nodes. */
    private Map<String, CertificateWait> awaitCertificates(ClusterAccess cluster) throws InterruptedException {
        return CertificateWait.byName(cluster.awaitLocalState(
                state -> !CertificateWait.byName(state).containsValue(CertificateWait.ISSUING), waitMax.dividedBy(2)));
    }

    private Progress await(ClusterAccess cluster, String nodeId, ClusterSetting setting, long endNanos)
            throws InterruptedException {
        while (true) {
            Progress progress = progress(cluster, nodeId, setting);
            if (progress.finished() || System.nanoTime() - endNanos >= 0) {
                return progress;
            }
            Thread.sleep(PAUSE);
        }
    }

    /** Uses the latest state, because the node may have gone down and another client may have changed the setting. */
    private Progress progress(ClusterAccess cluster, String nodeId, ClusterSetting setting)
            throws InterruptedException {
        ClusterState state = cluster.localState();
        Cluster wanted = setting.extract(Lookups.requireCluster(state));
        String certificates = setting == ClusterSetting.PROXY
                ? ServedCertificates.digest(ServedCertificates.of(state, RouteTable.of(state)))
                : "";
        String logins = setting == ClusterSetting.ACCESS ? AppLogins.expectedDigest(state) : "";
        // A node call fails while this manager's own agent reconnects.
        if (nodeId.equals(self.status().nodeId())) {
            return ownProgress(self.settingChecks(), setting, wanted, certificates, logins);
        }
        Node node = state.nodes().get(nodeId);
        if (node == null || (node.hasDescription() && !NodeCapabilities.isSkep(node))) {
            return Progress.IN_EFFECT;
        }
        if (Nodes.isDown(node)) {
            return DOWN;
        }
        return ask(
                cluster,
                node,
                SettingCalls.PROGRESS
                        .at(EnumNames.lower(setting))
                        .withQuery(new SettingCalls.Digests(certificates, logins))
                        .uri(),
                wanted.toByteString());
    }

    private static Progress ask(ClusterAccess cluster, Node node, String uri, ByteString wanted)
            throws InterruptedException {
        try {
            SettingCalls.NodeProgress response = SettingCalls.PROGRESS
                    .response()
                    .read(JsonView.read(NodeRequests.send(cluster, node, "POST", uri, wanted)
                            .toByteArray()));
            return new Progress(response.finished(), response.reason());
        } catch (NodeRequests.RejectedException e) {
            return Progress.finished(String.valueOf(e.getMessage()));
        } catch (IOException _) {
            return UNREACHABLE;
        }
    }
}
