package io.skep.control.status.notification;

import io.skep.apitypes.finding.Finding.Subject;
import io.skep.common.label.StackLabels;
import io.skep.control.access.login.DashboardSite;
import io.skep.control.data.DataUsers;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.wire.Service;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The dashboard's pages that notifications link to. All are empty while the managers do not serve it. Not thread-safe.
 */
public final class DashboardLinks {
    /** With the longest title and body, this fits into Telegram's 4,096 characters. */
    private static final int LENGTH_MAX = 380;

    private final ClusterState state;
    private final String home;
    private @Nullable Map<String, Set<String>> servicesByVolume;

    public DashboardLinks(ClusterState state) {
        DashboardSite site = DashboardSite.of(state);
        this.state = state;
        this.home = site != null ? site.origin() + "/" : "";
    }

    /** Returns the page of the subject's app or node, or else the first page. */
    public String of(Subject subject) {
        if (home.isEmpty()) {
            return "";
        }
        return switch (subject.type()) {
            case "stack" -> app(subject.name());
            case "service" -> service(subject.name());
            case "volume" -> volume(subject.name());
            case "project" -> page("project", subject.id());
            case "node" -> page("node", subject.id());
            default -> home;
        };
    }

    private String volume(String name) {
        if (servicesByVolume == null) {
            servicesByVolume = DataUsers.serviceNames(state);
        }
        return servicesByVolume.getOrDefault(name, Set.of()).stream()
                .findFirst()
                .map(this::service)
                .orElseGet(() -> page("volume", name));
    }

    private String service(String name) {
        Service service = state.services().byName(name);
        return service == null ? home : app(StackUpdates.stackOf(service));
    }

    private String app(String stack) {
        return page("app", StackLabels.appName(stack));
    }

    private String page(String view, String name) {
        String url = home + "#/" + view + "/"
                + URLEncoder.encode(name, StandardCharsets.UTF_8).replace("+", "%20");
        return url.length() > LENGTH_MAX ? home : url;
    }
}
