package io.skep.provision.apply;

import io.skep.apitypes.address.AddressRequest;
import io.skep.apitypes.address.AddressRoutes;
import io.skep.common.network.Subnet;
import io.skep.http.ApiClient;
import io.skep.http.PendingSettings;
import io.skep.provision.host.LinuxHost;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.HostPlan;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/** Sets the floating address of a cluster file, and waits until a manager holds it. */
final class FloatingAddressSetup {

    private final ApiClient manager;
    private final ProvisionProgress progress;
    private final Duration timeout;

    FloatingAddressSetup(ApiClient manager, ProvisionProgress progress, Duration timeout) {
        this.manager = manager;
        this.progress = progress;
        this.timeout = timeout;
    }

    /** Adds a problem to a plan that would set an address which another device has. */
    static ClusterPlan probe(ClusterPlan plan, String address, ClusterHosts hosts) throws IOException {
        if (!plan.steps().containsKey(ClusterPlan.ClusterStep.FLOATING_ADDRESS)
                || !plan.problems().isEmpty()) {
            return plan;
        }
        for (HostPlan host : plan.hosts()) {
            if (host.host().isManager()
                    && hosts.driver(host.host()) instanceof LinuxHost linux
                    && host.facts().machine().addresses().stream()
                            .anyMatch(own -> own.subnet().network().contains(Subnet.address(address)))) {
                String device = linux.neighbor(address);
                return device.isEmpty()
                        ? plan
                        : new ClusterPlan(
                                plan.hosts(),
                                plan.failed(),
                                List.of("floating-address " + address + " is in use by the device with MAC address "
                                        + device + "; choose an unused address outside the DHCP range"),
                                plan.warnings(),
                                plan.steps(),
                                plan.removals(),
                                plan.addressPool(),
                                plan.contexts());
            }
        }
        return plan;
    }

    void apply(String address) throws IOException {
        progress.status("cluster", "setting the floating address");
        manager.call(AddressRoutes.SET.at().withBody(new AddressRequest(address)));
        PendingSettings.await(manager, "address")
                .forEach(warning -> progress.note("warning: floating address: " + warning));
        HostTasks.await(
                timeout,
                () -> manager.call(AddressRoutes.STATUS.at()).holder().isEmpty()
                        ? "no manager holds the floating address; see skep address status"
                        : "");
        progress.status("cluster", "has the floating address " + address);
    }
}
