package io.skep.provision.apply;

import io.skep.http.ApiClient;
import io.skep.http.PendingSettings;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.ProxySection;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.ClusterPlan.ClusterStep;
import io.skep.provision.plan.ProxyPlanner;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;

/** Applies the cluster's part of {@code proxy}. */
final class ProxySetup {
    static final String PATH = "/skep/proxy";
    static final String ACME_PATH = PATH + "/acme";
    private static final int FEATURE_LEVEL = 5;
    private static final int ROUTING_LEVEL = 6;

    private final ApiClient api;
    private final ProvisionProgress progress;
    private final Duration timeout;

    ProxySetup(ApiClient api, ProvisionProgress progress, Duration timeout) {
        this.api = api;
        this.progress = progress;
        this.timeout = timeout;
    }

    void apply(Inventory inventory, ClusterPlan plan) throws IOException {
        ProxySection proxy = inventory.proxy();
        if (proxy == null) {
            return;
        }
        if (plan.steps().containsKey(ClusterStep.PROXY)) {
            if (proxy.enabled()) {
                post(
                        PATH,
                        new ProxyPlanner(inventory).request(proxy),
                        proxy.routing().isUsed() ? ROUTING_LEVEL : FEATURE_LEVEL);
            } else {
                api.delete(PATH);
            }

            progress.status("cluster", "the HTTPS proxy is " + (proxy.enabled() ? "on" : "off"));
        }
        if (plan.steps().containsKey(ClusterStep.ACME)) {
            post(ACME_PATH, proxy.acme(), FEATURE_LEVEL);
        }
        if (plan.steps().containsKey(ClusterStep.PROXY) || plan.steps().containsKey(ClusterStep.ACME)) {
            PendingSettings.await(api, "proxy").forEach(warning -> progress.note("warning: proxy: " + warning));
        }
    }

    private void post(String path, Map<String, Object> request, int level) throws IOException {
        // A node reports its new feature level a moment after its restart.
        HostTasks.await(
                timeout,
                () -> api.find("/skep/features").number("Level") >= level
                        ? ""
                        : "a manager is too old for proxy; upgrade it with a newer package");
        api.post(path, request);
    }
}
