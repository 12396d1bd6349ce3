"""Flask-Session: counts the requests of a visitor. Usage: flask_session_app.py PORT"""

import sys

import flask
import redis
from flask_session import Session

app = flask.Flask("shop")
app.config.update(SESSION_TYPE="redis", SESSION_REDIS=redis.Redis(port=int(sys.argv[1])))
Session(app)


@app.route("/")
def count():
    flask.session["visits"] = flask.session.get("visits", 0) + 1
    return str(flask.session["visits"])


@app.route("/out")
def leave():
    flask.session.clear()
    return "out"


visitor = app.test_client()
answers = [visitor.get(path).text for path in ("/", "/", "/", "/out", "/")]
assert answers == ["1", "2", "3", "out", "1"], answers
