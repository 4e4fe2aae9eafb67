"""Calls stubs with Stripe's SDK, which has its own bundle, with boto3, and with certifi's bundle."""

import ssl
from urllib.request import urlopen

import boto3
import certifi
import stripe

charge = stripe.StripeClient("not-a-key").v1.charges.create({"amount": 1, "description": "python"})
print(f"<{charge.id} {charge.description}>")
aws = boto3.Session("not-a-key", "not-a-secret", region_name="eu-west-1")
aws.client("s3").put_object(Bucket="orders", Key="1.json", Body=b"{}")
aws.client("dynamodb").put_item(TableName="orders", Item={"id": {"S": "1"}})
print("<aws>")
with urlopen("https://api.stripe.com/", context=ssl.create_default_context(cafile=certifi.where())) as response:
    print(f"<certifi {response.status}>")
