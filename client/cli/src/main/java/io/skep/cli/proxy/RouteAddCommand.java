package io.skep.cli.proxy;

import io.skep.apitypes.proxy.DeviceRoute;
import io.skep.apitypes.proxy.HttpsProxyRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.WideningOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.user.UserDirectory;
import io.skep.common.network.UserNames;
import io.skep.common.text.InvalidTextException;
import io.skep.common.text.TextDecoder;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep proxy route add}: serves a device under a name. */
@Command(
        name = "add",
        description = {"Serve a device under an HTTPS name, or replace that route.", DaemonClient.AWAITS_NODES},
        footer = "skep proxy route add nas.home http://192.168.1.5:5000",
        mixinStandardHelpOptions = true)
final class RouteAddCommand implements Callable<Integer> {
    /** More than the manager accepts. */
    private static final int FILE_BYTES_MAX = 65_536;

    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(index = "0", paramLabel = "NAME", description = "DNS name, with an optional path")
    private String name = "";

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "URL",
            description = "URL of the device; optional if --redirect is a URL")
    private String url = "";

    @Option(
            names = "--options",
            paramLabel = "OPTIONS",
            description = "strip-path, hsts, http or pass-identity, separated by commas")
    private List<String> options = new ArrayList<>();

    @Option(names = "--access", paramLabel = "CLIENTS", description = "lan or public (default: lan)")
    private String access = "";

    @Option(
            names = "--redirect",
            paramLabel = "TARGET",
            description = "URL for all requests, or path for the route's own path")
    private String redirect = "";

    @Option(
            names = "--tls",
            paramLabel = "FILE",
            description = "For https://: the device's self-signed certificate or its CA as PEM, public, or unverified")
    private String tls = "";

    @Option(
            names = "--tls-name",
            paramLabel = "NAME",
            description = "Name that the device's certificate must have; also sent as SNI")
    private String tlsName = "";

    @Option(names = "--tls-legacy", description = "Also accept TLS 1.0 and 1.1, and weak ciphers, from the device")
    private boolean tlsLegacy;

    @Option(
            names = "--host-header",
            paramLabel = "HOST",
            description = "Host header for the device (default: the route's name)")
    private String hostHeader = "";

    @Option(names = "--login", paramLabel = "USERS", description = "Require a login: all, or users separated by commas")
    private String login = "";

    @Option(names = "--login-exempt", paramLabel = "CLIENTS", description = "lan: LAN clients need no login")
    private String loginExempt = "";

    @Mixin
    private WideningOption unusedYes = new WideningOption();

    @Option(
            names = "--probe",
            paramLabel = "PATH",
            description = "Path to request regularly, or off (default: only connect)")
    private String probe = "";

    RouteAddCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        Map<String, String> settings = new TreeMap<>(Map.of(
                "access",
                access,
                "options",
                String.join(",", options),
                "redirect",
                redirect,
                "tls",
                trusted(),
                "tls-name",
                tlsName,
                "login",
                login,
                "login-exempt",
                loginExempt));
        settings.put("tls-legacy", tlsLegacy ? "true" : "");
        settings.put("host-header", hostHeader);
        settings.put("probe", probe);
        settings.values().removeIf(String::isEmpty);
        daemon.api().call(HttpsProxyRoutes.PUT_ROUTE.at().withBody(new DeviceRoute(name, url, settings)));
        daemon.awaitApplied("proxy");
        ProxyStatusCommand.print(terminal.out(), daemon.api().call(HttpsProxyRoutes.STATUS.at()));
        if (!login.strip().matches("(?i)|all|none")) {
            UserDirectory.read(daemon)
                    .warnOfUnknownLogins(
                            terminal,
                            Stream.of(login.split("[,\\s]+", -1))
                                    .filter(UserNames::isValid)
                                    .toList());
        }
        return CommandLine.ExitCode.OK;
    }

    private String trusted() throws IOException {
        if (Set.of("", "public", "unverified").contains(tls)) {
            return tls;
        }
        try (InputStream in = Files.newInputStream(Path.of(tls))) {
            return TextDecoder.decode(tls, in.readNBytes(FILE_BYTES_MAX));
        } catch (NoSuchFileException e) {
            throw new IOException(
                    "invalid --tls \"" + tls + "\": no such file; expected a PEM file, public or unverified", e);
        } catch (InvalidTextException e) {
            throw new IOException(tls + " is not PEM; convert it with: openssl x509 -inform der -in FILE", e);
        }
    }
}
