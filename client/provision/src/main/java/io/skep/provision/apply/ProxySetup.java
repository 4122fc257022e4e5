package io.skep.provision.apply;

import io.skep.apitypes.RouteCall;
import io.skep.apitypes.proxy.HttpsProxyRoutes;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.PendingSettings;
import io.skep.http.WideningConsent;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.ProxySection;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.ClusterPlan.ClusterStep;
import io.skep.provision.plan.ProxyPlanner;
import java.io.IOException;

/** Applies the cluster's part of {@code proxy}. */
final class ProxySetup {

    private final ApiClient api;
    private final ProvisionProgress progress;

    private final WideningConsent consent;

    ProxySetup(ApiClient api, ProvisionProgress progress, WideningConsent consent) {
        this.api = api;
        this.progress = progress;

        this.consent = consent;
    }

    void apply(Inventory inventory, ClusterPlan plan) throws IOException {
        ProxySection proxy = inventory.proxy();
        if (proxy == null) {
            return;
        }
        if (plan.steps().containsKey(ClusterStep.PROXY)) {
            if (proxy.enabled()) {
                post(HttpsProxyRoutes.ENABLE.at().withBody(new ProxyPlanner(inventory).request(proxy)));
            } else {
                api.call(HttpsProxyRoutes.DISABLE.at());
            }

            progress.status("cluster", "the HTTPS proxy is " + (proxy.enabled() ? "on" : "off"));
        }
        if (proxy.acme() != null && plan.steps().containsKey(ClusterStep.ACME)) {
            post(HttpsProxyRoutes.SET_ACME.at().withBody(proxy.acme()));
        }
        if (plan.steps().containsKey(ClusterStep.PROXY) || plan.steps().containsKey(ClusterStep.ACME)) {
            PendingSettings.await(api, "proxy").forEach(warning -> progress.note("warning: proxy: " + warning));
        }
    }

    private void post(RouteCall<?, ?, ?> request) throws IOException {
        api.sendWithConsent(ApiRequest.of(request), consent);
    }
}
