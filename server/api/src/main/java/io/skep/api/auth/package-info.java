/**
 * Authentication, authorization and audit logging of API requests.
 *
 * <p>Start with {@link RequestAuthenticator}, {@link AuthorizationFilter}, {@link RoutePermissions} and
 * {@link AuditLog}.
 */
@NullMarked
package io.skep.api.auth;

import org.jspecify.annotations.NullMarked;
