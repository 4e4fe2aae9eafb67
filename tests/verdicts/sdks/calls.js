// Calls a stub with Stripe's SDK, and verifies a token with jose.
import { createRemoteJWKSet, jwtVerify } from "jose";
import Stripe from "stripe";

const charge = await new Stripe("not-a-key").charges.create({ amount: 1, description: "node" });
console.log(`<${charge.id} ${charge.description}>`);

const issuer = "https://login.example/realms/shop";
const found = await (await fetch(`${issuer}/.well-known/openid-configuration`)).json();
const body = new URLSearchParams({ grant_type: "client_credentials", client_id: "node", client_secret: "any" });
const tokens = await (await fetch(found.token_endpoint, { method: "POST", body })).json();
const { payload } = await jwtVerify(tokens.access_token, createRemoteJWKSet(new URL(found.jwks_uri)), { issuer });
console.log(`<${payload.preferred_username}>`);
