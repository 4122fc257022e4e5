/** Authentication, authorization and audit logging of API requests. */
@NullMarked
package io.skep.api.auth;

import org.jspecify.annotations.NullMarked;
