package io.skep.provision.apply;

import io.skep.apitypes.RouteCall;
import io.skep.apitypes.proxy.HttpsProxyRoutes;
import io.skep.apitypes.proxy.ProxyChange;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ManagerFeatures;
import io.skep.http.PendingSettings;
import io.skep.http.WideningConsent;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.ProxySection;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.ClusterPlan.ClusterStep;
import io.skep.provision.plan.ProxyPlanner;
import java.io.IOException;
import java.time.Duration;

/** Applies the cluster's part of {@code proxy}. */
final class ProxySetup {

    private static final int FEATURE_LEVEL = 5;

    private final ApiClient api;
    private final ProvisionProgress progress;
    private final Duration timeout;
    private final WideningConsent consent;

    ProxySetup(ApiClient api, ProvisionProgress progress, Duration timeout, WideningConsent consent) {
        this.api = api;
        this.progress = progress;
        this.timeout = timeout;
        this.consent = consent;
    }

    void apply(Inventory inventory, ClusterPlan plan) throws IOException {
        ProxySection proxy = inventory.proxy();
        if (proxy == null) {
            return;
        }
        if (plan.steps().containsKey(ClusterStep.PROXY)) {
            if (proxy.enabled()) {
                ProxyChange change = new ProxyPlanner(inventory).request(proxy);
                post(
                        HttpsProxyRoutes.ENABLE.at().withBody(change),
                        change.routingFeatures().isEmpty() ? FEATURE_LEVEL : ProxyChange.ROUTING_LEVEL);
            } else {
                api.call(HttpsProxyRoutes.DISABLE.at());
            }

            progress.status("cluster", "the HTTPS proxy is " + (proxy.enabled() ? "on" : "off"));
        }
        if (proxy.acme() != null && plan.steps().containsKey(ClusterStep.ACME)) {
            post(HttpsProxyRoutes.SET_ACME.at().withBody(proxy.acme()), FEATURE_LEVEL);
        }
        if (plan.steps().containsKey(ClusterStep.PROXY) || plan.steps().containsKey(ClusterStep.ACME)) {
            PendingSettings.await(api, "proxy").forEach(warning -> progress.note("warning: proxy: " + warning));
        }
    }

    private void post(RouteCall<?, ?, ?> request, int level) throws IOException {
        // A node reports its new feature level a moment after its restart.
        HostTasks.await(
                timeout,
                () -> ManagerFeatures.level(api) >= level
                        ? ""
                        : "a manager is too old for proxy; upgrade it with a newer package");
        api.sendWithConsent(ApiRequest.of(request), consent);
    }
}
