package io.skep.daemon;

import io.skep.api.ApiServer;
import io.skep.config.Configuration;
import io.skep.config.Configuration.TlsMode;
import io.skep.config.ConfigurationException;
import io.skep.config.DaemonArguments;
import io.skep.config.HostEnvironment;
import io.skep.config.LoadedConfiguration;
import java.time.InstantSource;
import java.util.List;

/** The entry point of {@code skepd}. */
public final class Main {
    private static final int SUCCESS = 0;
    private static final int FAILURE = 1;
    private static final int USAGE = 2;

    private Main() {}

    /**
     * Runs the daemon until it is signalled. Exits with 1 for a configuration or startup error, and 2 for a usage
     * error.
     */
    public static void main(String[] arguments) {
        System.exit(run(List.of(arguments)));
    }

    private static int run(List<String> words) {
        if (!words.isEmpty() && words.getFirst().equals(AdoptionCommand.NAME)) {
            return AdoptionCommand.run(words.subList(1, words.size()));
        }
        try {
            DaemonArguments arguments = DaemonArguments.parse(words);
            if (arguments.help()) {
                System.out.print(DaemonArguments.usage());
                return SUCCESS;
            }
            if (arguments.version()) {
                System.out.println(BuildVersion.CURRENT.displayText());
                return SUCCESS;
            }
            ApiServer.preloadTransport();
            ServiceManager serviceManager =
                    ServiceManager.of(System.getenv(), ProcessHandle.current().pid());
            HostEnvironment hostEnvironment =
                    HostEnvironment.ofThisProcess(!serviceManager.sockets().isEmpty());
            LoadedConfiguration loaded = LoadedConfiguration.load(arguments, hostEnvironment);
            if (arguments.validate()) {
                return validate(loaded);
            }
            StandardErrorLog.configure(loaded.configuration().log());
            return daemon(loaded, arguments, hostEnvironment, serviceManager).run(Daemon.NOTHING);
        } catch (ConfigurationException mistake) {
            System.err.println("skepd: " + mistake.getMessage());
            return mistake.isUsage() ? USAGE : FAILURE;
        } catch (StartException failure) {
            System.err.println("skepd: " + failure.getMessage());
            return FAILURE;
        }
    }

    /** Creates a daemon that reloads its configuration from the same sources. */
    static Daemon daemon(
            LoadedConfiguration loaded,
            DaemonArguments arguments,
            HostEnvironment hostEnvironment,
            ServiceManager serviceManager) {
        return new Daemon(loaded, () -> LoadedConfiguration.load(arguments, hostEnvironment), serviceManager);
    }

    private static int validate(LoadedConfiguration loaded) throws StartException {
        loaded.file().ifPresent(file -> System.out.println("configuration file: " + file));
        System.out.print(loaded.explanation());
        Configuration.Tls tls = loaded.configuration().tls();
        if (tls.mode() != TlsMode.OFF) {
            var _ = ServerCertificates.open(tls, InstantSource.system());
        }
        System.err.println("configuration OK");
        return SUCCESS;
    }
}
