package io.skep.cli;

import io.skep.dashboard.HostedDashboard;
import java.io.IOException;

/** The entry point of the dashboard that a manager's {@code skepd} starts. */
public final class HostedDashboardMain {
    private HostedDashboardMain() {}

    public static void main(String[] arguments) throws IOException {
        ClientStartup.configure("dashboard");
        HostedDashboard.serve(new DashboardInterpreter());
    }
}
