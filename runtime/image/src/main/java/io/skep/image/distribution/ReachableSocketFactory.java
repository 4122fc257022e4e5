package io.skep.image.distribution;

import io.skep.linux.ReachableAddresses;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketAddress;
import java.time.Duration;
import javax.net.ssl.SSLSocketFactory;

/**
 * Makes {@code HttpsURLConnection} connect to a reachable address of a host. The JDK connects the plain socket from
 * this factory and then layers TLS over it, with the host name of the URL.
 */
final class ReachableSocketFactory extends SSLSocketFactory {
    private final SSLSocketFactory tls;
    private final ReachableAddresses addresses;

    ReachableSocketFactory(SSLSocketFactory tls, ReachableAddresses addresses) {
        this.tls = tls;
        this.addresses = addresses;
    }

    @Override
    public Socket createSocket() {
        return new Socket(Proxy.NO_PROXY) {
            @Override
            public void connect(SocketAddress endpoint, int timeoutMillis) throws IOException {
                InetSocketAddress named = (InetSocketAddress) endpoint;
                InetAddress address =
                        addresses.choose(named.getHostString(), named.getPort(), Duration.ofMillis(timeoutMillis));
                super.connect(new InetSocketAddress(address, named.getPort()), timeoutMillis);
            }
        };
    }

    @Override
    public Socket createSocket(Socket plain, String host, int port, boolean autoClose) throws IOException {
        return tls.createSocket(plain, host, port, autoClose);
    }

    @Override
    public Socket createSocket(String host, int port) throws IOException {
        return tls.createSocket(host, port);
    }

    @Override
    public Socket createSocket(String host, int port, InetAddress local, int localPort) throws IOException {
        return tls.createSocket(host, port, local, localPort);
    }

    @Override
    public Socket createSocket(InetAddress host, int port) throws IOException {
        return tls.createSocket(host, port);
    }

    @Override
    public Socket createSocket(InetAddress host, int port, InetAddress local, int localPort) throws IOException {
        return tls.createSocket(host, port, local, localPort);
    }

    @Override
    public String[] getDefaultCipherSuites() {
        return tls.getDefaultCipherSuites();
    }

    @Override
    public String[] getSupportedCipherSuites() {
        return tls.getSupportedCipherSuites();
    }
}
