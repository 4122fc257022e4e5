package io.skep.apitypes.proxy;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/**
 * HTTPS proxy. {@code skep proxy} manages the <a href="../guides/https.md">proxy</a> and its <a
 * href="../guides/https.md#certificates-for-https">certificates</a> with these endpoints.
 *
 * <p>{@code GET /skep/usage/history?kind=route} has the metrics {@code Requests}, {@code ClientErrors} and
 * {@code ServerErrors}; a route's {@code name} is its host and path.
 */
public final class HttpsProxyRoutes {
    /** Returns the proxy's settings, routes and problems. It needs no quorum, and lists only the caller's services. */
    public static final ApiRoute<None, None, ProxyDetails> STATUS =
            ApiRoute.of("GET", "/skep/proxy").returns(ProxyDetails.class);

    /** Starts the proxy, or changes its settings. */
    public static final ApiRoute<None, ProxyChange, ProxyDetails> ENABLE =
            ApiRoute.of("POST", "/skep/proxy").takes(ProxyChange.class).returns(ProxyDetails.class);

    /** Stops the proxy. Its settings and certificates are kept. */
    public static final ApiRoute<None, None, ProxyDetails> DISABLE =
            ApiRoute.of("DELETE", "/skep/proxy").returns(ProxyDetails.class);

    /** Adds or replaces one external route. */
    public static final ApiRoute<None, DeviceRoute, ProxyDetails> PUT_ROUTE =
            ApiRoute.of("POST", "/skep/proxy/routes").takes(DeviceRoute.class).returns(ProxyDetails.class);

    /** Removes one external route. */
    public static final ApiRoute<DeviceRoute.Query, None, ProxyDetails> REMOVE_ROUTE = ApiRoute.of(
                    "DELETE", "/skep/proxy/routes")
            .withQuery(DeviceRoute.Query.class)
            .returns(ProxyDetails.class);

    /** Previews a change of one of a service's names. {@code POST /services/{id}/update} makes it. */
    public static final ApiRoute<NamePreview.Query, None, NamePreview> PREVIEW_NAME = ApiRoute.of(
                    "GET", "/skep/services/{id}/name-change")
            .withQuery(NamePreview.Query.class)
            .returns(NamePreview.class);

    /** Returns the private CA's root. The status is 404 if the cluster has none. */
    public static final ApiRoute<None, None, ProxyRootCertificate> CA =
            ApiRoute.of("GET", "/skep/proxy/ca").returns(ProxyRootCertificate.class);

    /** Returns the ACME settings. */
    public static final ApiRoute<None, None, AcmeStatus> ACME =
            ApiRoute.of("GET", "/skep/proxy/acme").returns(AcmeStatus.class);

    /** Enables ACME, and replaces all its settings. */
    public static final ApiRoute<None, AcmeOptions, AcmeStatus> SET_ACME =
            ApiRoute.of("POST", "/skep/proxy/acme").takes(AcmeOptions.class).returns(AcmeStatus.class);

    /** Disables ACME. */
    public static final ApiRoute<None, None, AcmeStatus> UNSET_ACME =
            ApiRoute.of("DELETE", "/skep/proxy/acme").returns(AcmeStatus.class);

    /** Retries a failed certificate order now. */
    public static final ApiRoute<None, CertificateRetry, AcmeStatus> RETRY = ApiRoute.of("POST", "/skep/proxy/retry")
            .takes(CertificateRetry.class)
            .returns(AcmeStatus.class);

    private HttpsProxyRoutes() {}
}
